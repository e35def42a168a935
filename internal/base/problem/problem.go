// Package problem has the form of error messages that people read: what went wrong, where, and how to fix it.
//
//	kstorage: cannot read the configuration
//	  where: --config server.properties: no such file
//	  fix:   pass the file that the node is started with
//
// A package returns a *Problem if a person can do something about the error. Independent problems are joined with
// errors.Join. All and Explain take them apart again.
package problem

import (
	"errors"
	"fmt"
	"strings"
)

// Problem is an error that a person can do something about.
type Problem struct {
	What  string `json:"what"`            // one line
	Where string `json:"where,omitempty"` // the file, setting, option or address; "" if What names it
	Fix   string `json:"fix,omitempty"`   // what to do, one line for each possibility

	// Source is the place of the setting whose value is at fault, if Where says more than that; else "".
	Source string `json:"-"`

	// Verbatim is set if What begins with one of Kafka's sentences, which scripts look for. It is then printed without
	// the name of the program before it.
	Verbatim bool  `json:"-"`
	Err      error `json:"-"` // the cause, nil if there is none
}

// Error returns What and Where on one line.
func (p *Problem) Error() string {
	if p.Where == "" {
		return p.What
	}
	return p.What + ": " + p.Where
}

func (p *Problem) Unwrap() error { return p.Err }

// Join is errors.Join for a slice of one type of error, such as *Problem.
func Join[E error](problems []E) error {
	errs := make([]error, len(problems))
	for i, p := range problems {
		errs[i] = p
	}
	return errors.Join(errs...)
}

// All returns the errors that err joins, at any depth and in order, or err itself. For nil it returns none.
func All(err error) []error {
	if err == nil {
		return nil
	}
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return []error{err}
	}
	var all []error
	for _, e := range joined.Unwrap() {
		all = append(all, All(e)...)
	}
	return all
}

// Explain calls explain for each of the errors that err joins, and joins the results.
func Explain(err error, explain func(error) error) error {
	all := All(err)
	for i, e := range all {
		all[i] = explain(e)
	}
	return errors.Join(all...)
}

// Line returns the texts of the errors that err joins, for use within one line. A line break in a text, such as in a
// path, stays, so that the output escapes it.
func Line(err error) string {
	var texts []string
	for _, e := range All(err) {
		texts = append(texts, e.Error())
	}
	return strings.Join(texts, "; ")
}

// Abbreviate lists the first names, and only counts the others.
func Abbreviate(names []string, shown int) string {
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}

// Counted returns a number with its noun.
func Counted[N ~int | ~int32 | ~int64](n N, noun string) string {
	switch {
	case n == 1:
	case strings.HasSuffix(noun, "ch"):
		noun += "es"
	default:
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// ForCount returns the text that agrees in number with a list: one if it has a single element, else many.
func ForCount[E any](list []E, one, many string) string {
	if len(list) == 1 {
		return one
	}
	return many
}

// Named returns a noun with the ids of what it names, such as "broker 5" or "brokers 4,5".
func Named(noun string, ids []int32) string {
	return ForCount(ids, noun, noun+"s") + " " + IDs(ids)
}

// IDs returns a list of node ids in the form that options take, such as "4,5".
func IDs[ID ~int32](ids []ID) string {
	var texts []string
	for _, id := range ids {
		texts = append(texts, fmt.Sprint(id))
	}
	return strings.Join(texts, ",")
}
