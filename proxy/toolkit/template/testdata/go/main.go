// Renders the templates of ../*.txt with Go's text/template, the functions of sprig in both versions, and those of
// Easegress, and writes below each template what came of it. From the root of the repository:
//
//	TZ=UTC $(hack/cluster/go-program.sh proxy/toolkit/template/testdata/go) proxy/toolkit/template/testdata
package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"text/template"

	sprig2 "github.com/go-task/slim-sprig"
	sprig3 "github.com/go-task/slim-sprig/v3"
)

// newline stands for a line break in the templates and in what they print.
const newline = "⏎"

func main() {
	folder := os.Args[1]
	files, err := filepath.Glob(filepath.Join(folder, "*.txt"))
	check(err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		check(err)
		var out strings.Builder
		for _, line := range strings.Split(strings.TrimSuffix(string(text), "\n"), "\n") {
			if strings.HasPrefix(line, "= ") || line == "=" || strings.HasPrefix(line, "! ") {
				continue
			}
			out.WriteString(line + "\n")
			if line != "" && !strings.HasPrefix(line, "# ") {
				out.WriteString(render(folder, strings.ReplaceAll(line, newline, "\n")) + "\n")
			}
		}
		check(os.WriteFile(file, []byte(out.String()), 0o644))
	}
}

// render uses the version of sprig that Easegress has; where that fails, the newer one, whose functions may do more.
func render(folder, text string) string {
	output, err := execute(folder, text, sprig3.TxtFuncMap(), sprig2.TxtFuncMap())
	if err != nil {
		if newer, second := execute(folder, text, sprig2.TxtFuncMap(), sprig3.TxtFuncMap()); second == nil {
			output, err = newer, nil
		}
	}
	if err != nil {
		return "! " + strings.ReplaceAll(err.Error(), "\n", newline)
	}
	return strings.TrimSuffix("= "+strings.ReplaceAll(output, "\n", newline), " ")
}

func execute(folder, text string, functions ...template.FuncMap) (output string, err error) {
	t := template.New("")
	for _, more := range functions {
		t.Funcs(more)
	}
	if _, err := t.Funcs(easegress).Parse(text); err != nil {
		return "", err
	}
	var out bytes.Buffer
	err = t.Execute(&out, data(folder))
	return out.String(), err
}

// data is made anew for each template, because some functions change it.
func data(folder string) map[string]any {
	text, err := os.ReadFile(filepath.Join(folder, "data.json"))
	check(err)
	var plain, exact any
	check(json.Unmarshal(text, &plain))
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	check(decoder.Decode(&exact))
	message, err := os.ReadFile(filepath.Join(folder, "request.http"))
	check(err)
	request, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(bytes.ReplaceAll(message, []byte("\n"), []byte("\r\n")))))
	check(err)
	request.RemoteAddr = "192.0.2.1:4711"
	return map[string]any{"data": plain, "exact": exact, "req": &builderRequest{request}, "none": nil}
}

type builderRequest struct{ *http.Request }

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func toFloat64(val any) float64 {
	if n, ok := val.(json.Number); ok {
		val = string(n)
	}
	switch v := val.(type) {
	case int, int64, uint8, int32:
		f, _ := strconv.ParseFloat(fmt.Sprint(v), 64)
		return f
	case float64:
		return v
	case string:
		f, err := strconv.ParseFloat(v, 64)
		check(err)
		return f
	}
	panic(fmt.Errorf("cannot convert %v to float64", val))
}

// easegress has the functions that it adds to those of sprig, by their documentation.
var easegress = template.FuncMap{
	"addf": func(a, b any) float64 { return toFloat64(a) + toFloat64(b) },
	"subf": func(a, b any) float64 { return toFloat64(a) - toFloat64(b) },
	"mulf": func(a, b any) float64 { return toFloat64(a) * toFloat64(b) },
	"divf": func(a, b any) float64 {
		if toFloat64(b) == 0 {
			panic("divisor is zero")
		}
		return toFloat64(a) / toFloat64(b)
	},
	"mergeObject": mergeObject,
	"jsonEscape": func(s string) string {
		b, err := json.Marshal(s)
		check(err)
		return string(b[1 : len(b)-1])
	},
	"panic":  func(v any) any { panic(v) },
	"header": func(header http.Header, key string) string { return header.Get(key) },
	"username": func(req any) string {
		name, _, _ := req.(*builderRequest).BasicAuth()
		return name
	},
	"host": func(address string) string {
		host, _, _ := net.SplitHostPort(address)
		return host
	},
	"port": func(address string) string {
		_, port, _ := net.SplitHostPort(address)
		return port
	},
	"urlQueryEscape": url.QueryEscape,
	"urlQueryUnescape": func(s string) string {
		text, err := url.QueryUnescape(s)
		check(err)
		return text
	},
}

func mergeObject(objects ...map[string]any) any {
	out := map[string]any{}
	for _, object := range objects {
		merge(out, object)
	}
	return out
}

func merge(into, from map[string]any) {
	for key, value := range from {
		present, isMap := into[key].(map[string]any)
		more, areMaps := value.(map[string]any)
		if isMap && areMaps {
			merge(present, more)
		} else {
			into[key] = value
		}
	}
}
