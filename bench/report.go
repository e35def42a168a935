//go:build bench && linux

package main

import (
	"fmt"
	"log"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// table returns the medians as Markdown: a row for each figure and a column for each system.
func table(title string, all []*figure) string {
	systems := columns(all)
	var b strings.Builder
	fmt.Fprintf(&b, "| %s |", title)
	for _, s := range systems {
		fmt.Fprintf(&b, " %s |", s)
	}
	fmt.Fprintf(&b, "\n|---|%s\n", strings.Repeat("---|", len(systems)))
	for _, f := range all {
		if f.unlisted {
			continue
		}
		fmt.Fprintf(&b, "| %s |", f.name)
		for _, s := range systems {
			fmt.Fprintf(&b, " %s |", f.cell(s))
		}
		b.WriteString("\n")
	}
	return b.String()
}

func columns(all []*figure) (systems []system) {
	for _, f := range all {
		for _, r := range append([]rival{{system: f.own()}}, f.rivals...) {
			if r.system != withFirstSegment && !slices.Contains(systems, r.system) {
				systems = append(systems, r.system)
			}
		}
	}
	return systems
}

func (f *figure) cell(s system) string {
	if len(f.samples[s]) == 0 {
		return ""
	}
	text := strings.Replace(rounded(f.median(s))+" "+f.unit, " "+perSecond, perSecond, 1)
	ratio := f.ratio(s)
	switch {
	case s == f.own() || math.IsNaN(ratio) || math.IsInf(ratio, 0):
		return text
	case f.isTie(s) || twoDigits(ratio) == "1.0":
		return text + " (tie)"
	}
	return text + " (" + twoDigits(ratio) + "×)"
}

// twoDigits keeps two significant digits.
func twoDigits(x float64) string {
	text := fmt.Sprintf("%#.2g", x)
	if large, _ := strconv.ParseFloat(text, 64); large >= 10 { // the text has an exponent, or ends with a point
		return fmt.Sprintf("%.0f", large)
	}
	return text
}

// rounded keeps three significant digits, or all before the decimal point.
func rounded(x float64) string {
	if x >= 100 {
		return fmt.Sprintf("%.0f", x)
	}
	return fmt.Sprintf("%.3g", x)
}

// logDetails logs the samples, in the order of their rounds, and the missed goals.
func logDetails(all []*figure) {
	for _, f := range all {
		for _, s := range slices.Sorted(maps.Keys(f.samples)) {
			var samples []string
			for _, sample := range f.samples[s] {
				samples = append(samples, rounded(sample))
			}
			log.Printf("%s: %s: %s %s", f.name, s, samples, f.unit)
		}
		for _, goal := range f.misses() {
			log.Printf("%s: MISSED the goal: %s", f.name, goal)
		}
	}
}
