module easegress/http2-origin

go 1.27.0
