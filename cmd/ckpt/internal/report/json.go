package report

import (
	"cmp"
	"encoding/json"
	"io"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// fileObject is the JSON of one file. The names of the fields are a contract. Lists and objects that every file has are
// never null.
type fileObject struct {
	SchemaVersion int                `json:"schemaVersion"`
	File          string             `json:"file"`
	Outcome       string             `json:"outcome,omitempty"`
	Kind          kubelet.Kind       `json:"kind"`
	Format        string             `json:"format"`
	State         kubelet.State      `json:"state"`
	Policy        string             `json:"policy"`
	Checksums     []kubelet.Checksum `json:"checksums"`
	Kubelets      []kubelet.Answer   `json:"kubelets"`
	Findings      []kubelet.Finding  `json:"findings"`

	Written []string        `json:"written"` // the releases that write this format
	Damage  *kubelet.Damage `json:"damage,omitempty"`
	Failure *Failure        `json:"failure,omitempty"`
	Content any             `json:"content,omitempty"`

	Explanations []kubelet.Explanation `json:"explanations,omitzero"`

	Owner string `json:"owner,omitempty"` // the program that wrote the file, if that is not the kubelet

	StateFile *programState `json:"stateFile,omitempty"`

	Pasted []fileObject `json:"pasted,omitempty"`

	Readable any `json:"readable,omitempty"` // the content that is left of a truncated file

	Log     *logObject       `json:"log,omitempty"`
	LogNode *explainedObject `json:"node,omitempty"`

	// Outcome and the remaining fields are the file's answer. They are left out for the files within the JSON of a node,
	// because the node has an answer of its own.
	Answer  string          `json:"answer,omitempty"`
	Causes  []string        `json:"causes,omitzero"`
	Fix     []string        `json:"fix,omitzero"` // in order
	Actions []assess.Action `json:"actions,omitzero"`
	Next    string          `json:"next,omitempty"`  // a step that finds out more
	Notes   []string        `json:"notes,omitempty"` // about the node on which the file was checked
}

const schemaVersion = 1

// fileObjectOf converts a file and its answer to their JSON form. If the file was checked on its node, the answer is
// the node's.
func fileObjectOf(f File, o Options) fileObject {
	obj := verdictObjectOf(f, o)
	// For a log, ckpt explain has an answer for each message in the field "log". The file as a whole then needs none.
	isExplainedLog := f.isOnlyALog() && o.Content
	if isExplainedLog {
		return obj
	}
	var advice *assess.Answer // has the causes and steps; it stays nil for a node that has no main answer
	if f.OnNode != nil {
		ofNode := AnswerOf(f.OnNode)
		obj.Answer, obj.Notes, advice = ofNode.line(), f.OnNode.Notes, f.OnNode.Main
	} else {
		// Even ckpt explain gets the brief answer here. Its JSON has the details, such as the checksums, in other fields.
		ofFile := f.answer(o, brief)
		ofFile.Next = cmp.Or(ofFile.Next, ofFile.KeepEdit)
		obj.Answer, advice = f.firstLine(&ofFile), &ofFile.Answer
	}
	obj.Outcome = f.Outcome(o.Strict).String()
	if advice != nil {
		obj.Causes, obj.Fix, obj.Actions, obj.Next = notNil(advice.Causes), notNil(advice.Fix), notNil(advice.Actions), advice.Next
	}
	return obj
}

// verdictObjectOf converts a file to its JSON form, without the answer. The content, explanations and pasted files are
// included only with o.Content.
func verdictObjectOf(f File, o Options) fileObject {
	v := f.Verdict
	obj := fileObject{
		SchemaVersion: schemaVersion, File: f.Name, Kind: cmp.Or(v.Kind, kubelet.Unknown), Format: v.Format, State: v.State, Policy: v.Policy,
		Checksums: notNil(v.Checksums), Kubelets: make([]kubelet.Answer, 0, len(v.Kubelets)),
		Findings: notNil(f.allFindings()), Written: notNil(v.Written), Damage: v.Damage, Failure: f.Failure,
	}
	for _, a := range v.Kubelets {
		a.Gates, a.Lost = collections.EmptyIfNil(a.Gates), notNil(a.Lost) // JSON should have no null
		obj.Kubelets = append(obj.Kubelets, a)
	}
	if f.StateFile != nil {
		obj.Owner, obj.StateFile = "checkpoint.State", f.StateFile
	}
	if f.Driver != nil {
		obj.Owner = cmp.Or(f.Driver.Driver, "unknown DRA driver")
	}
	if o.Content {
		obj.addContent(f, o)
	}
	return obj
}

// addContent adds what ckpt explain has found in f: its decoded content, the explanations of its damage, and any pasted
// state files or log messages. The checkpoint of a DRA driver has only its content.
func (obj *fileObject) addContent(f File, o Options) {
	if f.Driver != nil {
		obj.Content = f.Driver
		return
	}
	obj.Content = jsonContent(f.decodedContent(), o)
	obj.Explanations = output.MaskExplanations(f.Explanations, o.ShowSecrets)
	for _, inner := range f.Pasted {
		obj.Pasted = append(obj.Pasted, fileObjectOf(inner, o))
	}
	if f.Readable != nil {
		obj.Readable = jsonContent(f.Readable.Content, o)
	}
	if f.Log != nil {
		obj.Log = logObjectOf(f.Log, o)
		for _, implied := range f.Log.Implied {
			obj.Log.Messages = append(obj.Log.Messages, messageObjectOf(implied, o))
		}
	}
	if f.LogNode != nil {
		obj.LogNode = f.nodeOfLog().object(o)
	}
}

// notNil returns list, or an empty slice for nil, so that JSON has [] instead of null.
func notNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// jsonArray writes one array, indented for people.
type jsonArray struct {
	w       io.Writer
	started bool
}

// writeElement writes value as the next indented element. The first call opens the array.
func (a *jsonArray) writeElement(value any) error {
	lead := "[\n  "
	if a.started {
		lead = ",\n  "
	}
	a.started = true
	j, err := json.MarshalIndent(value, "  ", "  ")
	if err != nil {
		return err
	}
	_, err = a.w.Write(append([]byte(lead), termtext.JSON(j)...))
	return err
}

// close writes the closing bracket, or "[]" if there was no element.
func (a *jsonArray) close() error {
	tail := "[]\n"
	if a.started {
		tail = "\n]\n"
	}
	_, err := io.WriteString(a.w, tail)
	return err
}

// writeJSONLine writes value as JSON in one line.
func writeJSONLine(w io.Writer, value any) error {
	return json.NewEncoder(termtext.JSONWriter(w)).Encode(value)
}
