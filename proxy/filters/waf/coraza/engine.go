// Coraza and the OWASP Core Rule Set behind one function, `call`. The proxy runs it as WebAssembly (host_wasip1.go).
// Tests compare that with the same code as a native program, which has Coraza's own `@rx` (native.go).
//
// A message is a list of fields, each after its length in four bytes, little-endian, because requests need not be
// UTF-8. The first two fields are the command and the name of a rule set. The reply is JSON.
package main

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	coreruleset "github.com/corazawaf/coraza-coreruleset/lts/v4"
	"github.com/corazawaf/coraza/v3"
	"github.com/corazawaf/coraza/v3/experimental/plugins/plugintypes"
	"github.com/corazawaf/coraza/v3/internal/collections"
	"github.com/corazawaf/coraza/v3/types"
)

type reply struct {
	Error string `json:"error,omitempty"`
	// The index of the statement that could not be loaded.
	Statement int      `json:"statement"`
	Verdict   *verdict `json:"verdict,omitempty"`
}

type verdict struct {
	Refusal *refusal `json:"refusal,omitempty"`
	// All rules that matched, including those that only set variables.
	Matched       []int `json:"matched"`
	Hits          []hit `json:"hits"`
	Score         int   `json:"score"`
	EngineOff     bool  `json:"engineOff"`
	ReadsBody     bool  `json:"readsBody"`
	Malformed     bool  `json:"malformed"`
	TooManyValues bool  `json:"tooManyValues"`
}

type refusal struct {
	Rule     int    `json:"rule"`
	Action   string `json:"action"`
	Status   int    `json:"status"`
	Location string `json:"location"`
}

// A rule that matched, and that logs or refuses.
type hit struct {
	Rule      int      `json:"rule"`
	Message   string   `json:"message"`
	Variables []string `json:"variables"`
	// The rule's `logdata`, or else the value that matched.
	Data string `json:"data"`
}

var ruleSets = map[string]coraza.WAF{}

func call(message []byte) []byte {
	var fields []string
	for len(message) > 0 {
		end := 4 + binary.LittleEndian.Uint32(message)
		fields, message = append(fields, string(message[4:end])), message[end:]
	}
	var result reply
	switch command, name := fields[0], fields[1]; command {
	case "load":
		result = load(name, fields[2:])
	case "unload":
		ruleSets[name].(io.Closer).Close()
		delete(ruleSets, name)
	case "inspect":
		result = inspect(ruleSets[name], fields[2:])
	}
	encoded, _ := json.Marshal(result)
	return encoded
}

// Coraza's errors name no line. So an empty file is read before each statement, and ruleFiles counts those reads.
type ruleFiles struct {
	fs.FS
	started int
}

const nextStatement = "next statement"

func (files *ruleFiles) ReadFile(name string) ([]byte, error) {
	if name == nextStatement {
		files.started++
		return nil, nil
	}
	text, err := fs.ReadFile(files.FS, name)
	return withXMLNamespaces(name, text), err
}

func load(name string, statements []string) (result reply) {
	files := &ruleFiles{FS: coreruleset.FS}
	// A rule that makes Coraza panic must not end the instance, which also has the rules of other tenants.
	defer func() {
		if cause := recover(); cause != nil {
			result = reply{Error: fmt.Sprint("Coraza cannot load this rule: ", cause), Statement: files.started - 1}
		}
	}()
	config := coraza.NewWAFConfig().WithRootFS(files)
	for _, statement := range statements {
		config = config.WithDirectivesFromFile(nextStatement).WithDirectives(statement)
	}
	waf, err := coraza.NewWAF(config)
	if err != nil {
		return reply{Error: err.Error(), Statement: files.started - 1}
	}
	ruleSets[name] = waf
	return reply{}
}

func inspect(waf coraza.WAF, fields []string) (result reply) {
	defer func() {
		if cause := recover(); cause != nil {
			result = reply{Error: fmt.Sprint(cause)}
		}
	}()
	client, host, port, method, target, protocol, body := fields[0], fields[1], fields[2], fields[3], fields[4], fields[5], fields[6]
	tx := waf.NewTransaction()
	defer tx.Close()
	serverPort, _ := strconv.Atoi(port)
	tx.ProcessConnection(client, 0, "", serverPort)
	tx.SetServerName(host)
	tx.ProcessURI(target, method, protocol)
	// Coraza percent-decodes REQUEST_URI, and `^` matches after each line feed. If line feeds were decoded too, a rule that
	// exempts `^/health` from the firewall would also exempt `/admin?a=%0A/health`.
	uri := tx.(plugintypes.TransactionState).Variables().RequestURI().(*collections.Single)
	uri.Set(strings.ReplaceAll(uri.Get(), "\n", "%0A"))
	for header := range slices.Chunk(fields[7:], 2) {
		tx.AddRequestHeader(header[0], header[1])
	}
	var err error
	if tx.ProcessRequestHeaders() == nil && body != "" {
		_, _, err = tx.WriteRequestBody([]byte(body))
	}
	if err == nil && !tx.IsInterrupted() {
		_, err = tx.ProcessRequestBody()
	}
	if err != nil {
		return reply{Error: err.Error()}
	}
	return reply{Verdict: readVerdict(tx)}
}

func readVerdict(tx types.Transaction) *verdict {
	variables := tx.(plugintypes.TransactionState).Variables()
	result := &verdict{
		Matched:       []int{},
		Hits:          []hit{},
		EngineOff:     tx.IsRuleEngineOff(),
		ReadsBody:     tx.IsRequestBodyAccessible(),
		Malformed:     variables.RequestBodyError().Get() == "1" || variables.MultipartStrictError().Get() == "1",
		TooManyValues: variables.ArgumentsLimitReached().Get() == "1",
	}
	if scores := variables.TX().Get("blocking_inbound_anomaly_score"); len(scores) > 0 {
		result.Score, _ = strconv.Atoi(scores[0])
	}
	if stop := tx.Interruption(); stop != nil {
		result.Refusal = &refusal{Rule: stop.RuleID, Action: stop.Action, Status: stop.Status, Location: stop.Data}
	}
	for _, match := range tx.MatchedRules() {
		id := match.Rule().ID()
		result.Matched = append(result.Matched, id)
		if match.(interface{ Log() bool }).Log() || (result.Refusal != nil && result.Refusal.Rule == id) {
			result.Hits = append(result.Hits, readHit(match))
		}
	}
	return result
}

func readHit(match types.MatchedRule) hit {
	// The message is taken as it was written, because its macros expand to values of the request.
	_, message, _ := strings.Cut(match.Rule().Raw(), "msg:'")
	message, _, _ = strings.Cut(message, "'")
	result := hit{Rule: match.Rule().ID(), Message: message, Variables: []string{}, Data: match.Data()}
	for _, data := range match.MatchedDatas() {
		if data.ChainLevel() > 0 {
			break
		}
		name := data.Variable().Name()
		if data.Key() != "" {
			name += ":" + data.Key()
		}
		result.Variables = append(result.Variables, name)
		if result.Data == "" {
			result.Data = data.Value()
		}
	}
	slices.Sort(result.Variables)
	result.Variables = slices.Compact(result.Variables)
	result.Data = result.Data[:min(len(result.Data), 512)]
	return result
}
