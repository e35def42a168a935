package oracle

import (
	"bufio"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/apis"
)

// Matrix has the responses of a Kafka node to the same requests of different users. In its file, the first word of a
// line is the line's kind. A line with # shows the data of the next line in readable form.
type Matrix struct {
	Properties []string // lines of server.properties
	Records    [][]byte // the log before each request
	Questions  []Question

	known string // Records in readable form; computed at first use
}

// Question is a request, with an outcome for each group of users.
type Question struct {
	Step
	Outcomes []Outcome
}

// Outcome is the response that some users get, and the records that their request writes.
type Outcome struct {
	Response []byte // none: the connection is closed
	Records  [][]byte
	Users    []string
}

// responseLine is the kind of a response's line in the recordings.
const responseLine = "answer"

// others stands for all users that are in no other group.
const others = "others"

// Add adds a user's outcome. Users with equivalent outcomes share a group.
func (m *Matrix) Add(q *Question, user string, response []byte, records [][]byte) {
	normalized := m.normalize(q, user, response, records)
	for i := range q.Outcomes {
		if a := &q.Outcomes[i]; m.normalize(q, a.Users[0], a.Response, a.Records) == normalized {
			a.Users = append(a.Users, user)
			return
		}
	}
	q.Outcomes = append(q.Outcomes, Outcome{Response: response, Records: records, Users: []string{user}})
}

var (
	quotedID = regexp.MustCompile(`"[\w-]{22}"`)
	producer = regexp.MustCompile(`"ProducerEpoch":\d+,"ProducerID":\d+`)
	denied   = regexp.MustCompile(`("ErrorCode":(29|30|31|53),"ErrorMessage":)(null|"[^"]*")`)
)

// normalize returns an outcome as text, without what varies between runs: new ids, the order of items, and the name of
// the user. It also drops the message of an authorization error, because Kafka often has none.
func (m *Matrix) normalize(q *Question, user string, response []byte, records [][]byte) string {
	if m.known == "" {
		m.known = showRecords("", m.Records)
	}
	text := q.show(response) + showRecords("", arranged(records))
	text = quotedID.ReplaceAllStringFunc(text, func(id string) string {
		if strings.Contains(m.known, id) {
			return id
		}
		return "new"
	})
	text = producer.ReplaceAllString(text, "a new producer")
	text = denied.ReplaceAllString(text, "$1 denied")
	return strings.ReplaceAll(text, strconv.Quote(user), "user")
}

// show returns a response in readable form.
func (q *Question) show(response []byte) string {
	if len(response) == 0 {
		return "the connection is closed"
	}
	r := kmsg.ResponseForKey(q.Key)
	r.SetVersion(q.Version)
	if err := r.ReadFrom(response); err != nil {
		return err.Error()
	}
	if e, ok := r.(*kmsg.EnvelopeResponse); ok && e.ErrorCode == 0 {
		const header = 5
		return "in an envelope: " + q.inside().show(e.ResponseData[header:])
	}
	var v any
	text, err := json.Marshal(r)
	if err == nil {
		text = refusal.ReplaceAll(text, []byte("Cluster authorization failed.")) // without the quoted request
		err = json.Unmarshal(text, &v)
	}
	if err != nil {
		return err.Error()
	}
	return Show(arrange(v))
}

// inside returns the request in an Envelope.
func (q *Question) inside() *Question {
	e := q.message().(*kmsg.EnvelopeRequest)
	h, body, err := wire.DecodeRequest(e.RequestData)
	if err != nil {
		panic(err)
	}
	return &Question{Step: Step{Key: h.Key, Version: h.Version, Request: body.AppendTo(nil)}}
}

func (q *Question) message() kmsg.Request {
	message, err := q.Message()
	if err != nil {
		panic(err)
	}
	return message
}

// title returns the request in readable form.
func (q *Question) title() string {
	message := q.message()
	if e, ok := message.(*kmsg.EnvelopeRequest); ok {
		return fmt.Sprintf("Envelope for %q at %v with %s", e.RequestPrincipal, e.ClientHostAddress, q.inside().title())
	}
	return fmt.Sprintf("%s %d %s", kmsg.NameForKey(q.Key), q.Version, Show(message))
}

func showRecords(kind string, records [][]byte) string {
	var b strings.Builder
	for _, r := range records {
		fmt.Fprintf(&b, "# %s\n", showRecord(r))
		if kind != "" {
			fmt.Fprintf(&b, "%s %s\n", kind, base64.StdEncoding.EncodeToString(r))
		}
	}
	return b.String()
}

// Write writes the file.
func (m *Matrix) Write(file, title string) error {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s\n", title)
	for _, p := range m.Properties {
		fmt.Fprintf(&b, "property %s\n", p)
	}
	b.WriteString(showRecords("record", m.Records))
	for _, q := range m.Questions {
		fmt.Fprintf(&b, "\n# %s\n", q.title())
		fmt.Fprintf(&b, "request %d %d %s\n", q.Key, q.Version, base64.StdEncoding.EncodeToString(q.Request))
		slices.SortStableFunc(q.Outcomes, func(a, b Outcome) int { return len(a.Users) - len(b.Users) })
		for i, a := range q.Outcomes {
			users := strings.Join(a.Users, " ")
			if i == len(q.Outcomes)-1 {
				users = others
			}
			fmt.Fprintf(&b, "to %s\n", users)
			fmt.Fprintf(&b, "# %s\n", q.show(a.Response))
			fmt.Fprintf(&b, "%s %s\n", responseLine, base64.StdEncoding.EncodeToString(a.Response))
			b.WriteString(showRecords("write", a.Records))
		}
	}
	return os.WriteFile(file, []byte(b.String()), 0o666)
}

// ReadMatrix reads the file.
func ReadMatrix(file string) (*Matrix, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	m := &Matrix{}
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 1<<20)
	for number := 1; lines.Scan(); number++ {
		if err := m.read(lines.Text()); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", file, number, err)
		}
	}
	return m, lines.Err()
}

func (m *Matrix) read(line string) error {
	kind, rest, _ := strings.Cut(line, " ")
	words := strings.Split(rest, " ")
	var q *Question
	if len(m.Questions) > 0 {
		q = &m.Questions[len(m.Questions)-1]
	}
	switch kind {
	case "", "#":
		return nil
	case "property":
		m.Properties = append(m.Properties, rest)
		return nil
	case "to":
		a := Outcome{Users: words}
		if rest == others {
			a.Users = slices.DeleteFunc(slices.Clone(Users), func(user string) bool {
				return slices.ContainsFunc(q.Outcomes, func(a Outcome) bool { return slices.Contains(a.Users, user) })
			})
		}
		q.Outcomes = append(q.Outcomes, a)
		return nil
	}
	data, err := base64.StdEncoding.DecodeString(words[len(words)-1])
	if err != nil {
		return err
	}
	switch kind {
	case "record":
		m.Records = append(m.Records, data)
	case "request":
		m.Questions = append(m.Questions, Question{Step: Step{Request: data}})
		q = &m.Questions[len(m.Questions)-1]
		_, err = fmt.Sscan(rest, &q.Key, &q.Version)
	case responseLine:
		q.Outcomes[len(q.Outcomes)-1].Response = data
	case "write":
		a := &q.Outcomes[len(q.Outcomes)-1]
		a.Records = append(a.Records, data)
	default:
		err = fmt.Errorf("a line of %q", kind)
	}
	return err
}

// Compare sends all requests to our controller. Its error lists the outcomes that differ.
func (m *Matrix) Compare() error { return m.compare(m.askController) }

// CompareBroker is Compare for our broker.
func (m *Matrix) CompareBroker() error { return m.compare(m.askBroker) }

// asker returns our node's response and records in the state image. theirs is Kafka's outcome.
type asker func(image *metadata.Image, q *Question, theirs Outcome, user string) ([]byte, [][]byte, error)

func (m *Matrix) compare(ask asker) error {
	records, err := decode(m.Records)
	if err != nil {
		return err
	}
	image := metadata.NewImage()
	for i, r := range records {
		if err := image.Replay(r, raft.Offset(i)); err != nil {
			return err
		}
	}
	var differences []error
	for i := range m.Questions {
		q := &m.Questions[i]
		for _, a := range q.Outcomes {
			theirs := m.normalize(q, a.Users[0], a.Response, a.Records)
			for _, user := range a.Users {
				response, written, err := ask(image, q, a, user)
				if err != nil {
					return fmt.Errorf("%s asks %s: %w", user, q.title(), err)
				}
				if ours := m.normalize(q, user, response, written); ours != theirs {
					differences = append(differences,
						fmt.Errorf("%s asks %s\nwe respond     %s\nKafka responds %s", user, q.title(), ours, theirs))
				}
			}
		}
	}
	return errors.Join(differences...)
}

func (m *Matrix) askController(
	image *metadata.Image, q *Question, theirs Outcome, user string,
) ([]byte, [][]byte, error) {
	d := &Difference{Step: q.Step, before: image}
	d.Step.User, d.Step.Now, d.Step.Response = user, Start, theirs.Response
	written, err := decode(theirs.Records)
	if err != nil {
		return nil, nil, err
	}
	t := &Twin{}
	if err := t.start(&Cluster{Properties: m.Properties}); err != nil {
		return nil, nil, err
	}
	if err := t.lead(d); err != nil {
		return nil, nil, err
	}
	t.next, t.apis.Quorum = raft.Offset(len(m.Records)), silentQuorum
	if err := t.request(d, written); err != nil {
		return nil, nil, err
	}
	return d.response.AppendTo(nil), d.ours, nil
}

// askBroker asks our broker. It forwards to our controller, and relays to a fake Kafka broker that repeats the recorded
// response to the super user.
func (m *Matrix) askBroker(image *metadata.Image, q *Question, _ Outcome, user string) ([]byte, [][]byte, error) {
	file, err := config.Load(os.DevNull, nil, m.Properties...)
	if err != nil {
		return nil, nil, err
	}
	t := &Twin{}
	if err := t.start(NewCluster(image.MetadataVersion())); err != nil {
		return nil, nil, err
	}
	if err := t.lead(&Difference{Step: Step{Now: Start}, before: image}); err != nil {
		return nil, nil, err
	}
	t.now, t.random = Start, func(int) int { return 0 }
	cluster := apis.Cluster{ID: ClusterID, Controller: 1, Image: image, Loaded: true}
	b := &apis.Broker{
		Config:  file,
		Cluster: func() apis.Cluster { return cluster },
		Rules:   Rules("User:"+SuperUser, ""),
		Forward: func(ctx context.Context, r *wire.Request) kmsg.Response {
			e := t.apis.Handle(ctx, from(SuperUser, apis.Envelope(r))).(*kmsg.EnvelopeResponse)
			resp, _, err := wire.DecodeResponse(r.Body, e.ResponseData)
			if err != nil {
				panic(err)
			}
			return resp
		},
		Ask: func(_ context.Context, _ string, asked kmsg.Request) (kmsg.Response, error) {
			i := slices.IndexFunc(q.Outcomes, func(a Outcome) bool { return slices.Contains(a.Users, SuperUser) })
			resp := asked.ResponseKind()
			err := resp.ReadFrom(q.Outcomes[i].Response)
			if r, ok := resp.(*kmsg.FindCoordinatorResponse); ok {
				r.Coordinators = slices.DeleteFunc(r.Coordinators, func(c kmsg.FindCoordinatorResponseCoordinator) bool {
					return !slices.Contains(asked.(*kmsg.FindCoordinatorRequest).CoordinatorKeys, c.Key)
				})
			}
			return resp, err
		},
	}
	r := from(user, q.message())
	r.Listener = listener
	return b.Handle(context.Background(), r).AppendTo(nil), nil, nil
}

// listener is that of the broker that was asked.
const listener = "PLAINTEXT"

// silentQuorum is the consensus core behind both controllers here: its responses are empty.
func silentQuorum(_ context.Context, r *wire.Request) kmsg.Response {
	resp := r.Body.ResponseKind()
	switch r := resp.(type) { // "" and not null
	case *kmsg.DescribeQuorumResponse:
		r.ErrorMessage = new(string)
	case *kmsg.AddRaftVoterResponse:
		r.ErrorMessage = new(string)
	case *kmsg.RemoveRaftVoterResponse:
		r.ErrorMessage = new(string)
	}
	return resp
}
