module easegress.test/conformance

go 1.24.0
