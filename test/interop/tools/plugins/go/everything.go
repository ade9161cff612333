// Does what the header `x-do` says. The module in Rust behaves the same.
package main

import (
	"bytes"
	"strconv"
	"strings"

	host "github.com/proxy-wasm/proxy-wasm-go-sdk/proxywasm"
	"github.com/proxy-wasm/proxy-wasm-go-sdk/proxywasm/types"
)

func main() {}

func init() {
	host.SetPluginContext(func(uint32) types.PluginContext { return &root{} })
}

type root struct {
	types.DefaultPluginContext
	configuration string
	requests      host.MetricCounter
	ticks         host.MetricGauge
}

func (r *root) OnPluginStart(int) types.OnPluginStartStatus {
	data, _ := host.GetPluginConfiguration()
	r.configuration = string(data)
	r.requests = host.DefineCounterMetric("requests")
	r.ticks = host.DefineGaugeMetric("ticked")
	host.SetTickPeriodMilliSeconds(20)
	return r.configuration != "wrong"
}

func (r *root) OnTick() { r.ticks.Add(7 - r.ticks.Value()) }

func (r *root) NewHttpContext(uint32) types.HttpContext {
	r.requests.Increment(2)
	return &request{configuration: r.configuration}
}

type request struct {
	types.DefaultHttpContext
	configuration, task string
}

func respond(status uint32, body string, headers ...[2]string) types.Action {
	host.SendHttpResponse(status, headers, []byte(body), -1)
	return types.ActionPause
}

func (r *request) ask() types.Action {
	headers := [][2]string{{":method", "GET"}, {":path", "/check"}, {":authority", "auth"}}
	host.DispatchHttpCall("auth", headers, nil, nil, 500, func(headers, size, _ int) {
		if headers == 0 {
			respond(503, "no verdict")
			return
		}
		verdict, _ := host.GetHttpCallResponseBody(0, size)
		if r.task == "ask" {
			host.ReplaceHttpRequestHeader("x-verdict", string(verdict))
			host.ResumeHttpRequest()
		} else {
			host.ReplaceHttpResponseHeader("x-verdict", string(verdict))
			host.ResumeHttpResponse()
		}
	})
	return types.ActionPause
}

func (r *request) OnHttpRequestHeaders(int, bool) types.Action {
	r.task, _ = host.GetHttpRequestHeader("x-do")
	headers, _ := host.GetHttpRequestHeaders()
	var names []string
	for _, header := range headers {
		names = append(names, header[0])
	}
	host.ReplaceHttpRequestHeader("x-names", strings.Join(names, " "))
	host.ReplaceHttpRequestHeader("x-configuration", r.configuration)
	path, _ := host.GetProperty([]string{"request", "url_path"})
	host.AddHttpRequestHeader("x-path", string(path))
	switch r.task {
	case "deny":
		return respond(403, "denied", [2]string{"x-why", "policy"})
	case "ask":
		return r.ask()
	case "move":
		host.ReplaceHttpRequestHeader(":path", "/moved?a=1")
	case "inject":
		host.ReplaceHttpRequestHeader("x-bad", "a\r\nb: c")
	case "upper":
		host.RemoveHttpRequestHeader("content-length")
	case "count":
		value, cas, _ := host.GetSharedData("count")
		value = append(value, '+')
		host.SetSharedData("count", value, cas)
		stale := cas != 0 && host.SetSharedData("count", []byte("lost"), cas) != nil
		return respond(200, string(value), [2]string{"x-stale", strconv.FormatBool(stale)})
	case "recall":
		value, _, _ := host.GetSharedData("logged")
		return respond(200, string(value))
	case "panic":
		panic("on purpose")
	case "loop":
		for {
		}
	}
	return types.ActionContinue
}

func (r *request) OnHttpRequestBody(size int, isLast bool) types.Action {
	if r.task != "upper" && r.task != "scan" {
		return types.ActionContinue
	}
	if !isLast && r.task == "upper" {
		return types.ActionPause
	}
	body, _ := host.GetHttpRequestBody(0, size)
	if bytes.HasSuffix(body, []byte("secret")) {
		return respond(422, "found a secret")
	}
	if r.task == "upper" {
		host.ReplaceHttpRequestBody(append(bytes.ToUpper(body), '!'))
	}
	return types.ActionContinue
}

func (r *request) OnHttpResponseHeaders(int, bool) types.Action {
	status, _ := host.GetHttpResponseHeader(":status")
	host.ReplaceHttpResponseHeader("x-status", status)
	switch r.task {
	case "ask-later":
		return r.ask()
	case "hide":
		respond(404, "hidden")
	case "longer":
		host.ReplaceHttpResponseHeader("content-length", "1000001")
	case "wrap", "chunks":
		host.RemoveHttpResponseHeader("content-length")
	}
	return types.ActionContinue
}

func (r *request) OnHttpResponseBody(size int, isLast bool) types.Action {
	if r.task == "longer" && isLast {
		host.AppendHttpResponseBody([]byte("!"))
	}
	if r.task == "wrap" && !isLast {
		return types.ActionPause
	}
	if size > 0 && (r.task == "wrap" || r.task == "chunks") {
		host.PrependHttpResponseBody([]byte("["))
		host.AppendHttpResponseBody([]byte("]"))
	}
	return types.ActionContinue
}

func (r *request) OnHttpResponseTrailers(int) types.Action {
	sum, _ := host.GetHttpResponseTrailer("x-sum")
	host.ReplaceHttpResponseTrailer("x-copy", sum)
	return types.ActionContinue
}

func (r *request) OnHttpStreamDone() {
	if r.task == "log" || r.task == "deny" {
		status, _ := host.GetHttpResponseHeader(":status")
		sum, _ := host.GetHttpResponseTrailer("x-sum")
		host.SetSharedData("logged", []byte(status+"/"+sum), 0)
		host.LogWarn("the request has ended")
	}
}
