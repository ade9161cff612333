module templates

go 1.27.0

require (
	github.com/go-task/slim-sprig v2.20.0+incompatible
	github.com/go-task/slim-sprig/v3 v3.0.0
)

require (
	github.com/Masterminds/goutils v1.1.1 // indirect
	github.com/Masterminds/semver v1.5.0 // indirect
	github.com/google/uuid v1.6.0 // indirect
	github.com/huandu/xstrings v1.4.0 // indirect
	github.com/imdario/mergo v0.3.16 // indirect
	golang.org/x/crypto v0.61.0 // indirect
)
