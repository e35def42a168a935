package cli

import (
	"regexp"
	"slices"
	"strings"
)

// usageForm returns the line of the command's usage that has most of the options which the call or its fix names, and
// requires none that the call excludes. Of equal lines it returns the first, so the safest one must stand first. It
// returns "" if no line fits.
func (a *Args) usageForm(fix string) (best string) {
	usage := a.grammar.about(a.Topic()).UsageText
	if a.Command == "" && !strings.Contains(usage, "--") { // the error lists the commands, and that is all it could show
		return ""
	}
	optionalPart := regexp.MustCompile(`\[[^\]]*\]|\S+\|\S+`) // in brackets, or one of several
	named := a.namedOptions(fix)
	bestScore := -1
	for form := range strings.SplitSeq(usage, "\n") {
		form = withOwnCluster(form, named)
		required := longNames(optionalPart.ReplaceAllString(form, ""))
		score := 0
		for _, long := range longNames(form) {
			// Such an option outweighs all others, as --auto does --config and --cluster-id.
			definesForm := slices.Contains(required, long) && strings.Count(usage, "--"+long) == 1
			switch {
			case !slices.Contains(named, long):
			case definesForm:
				score += len(named)
			default:
				score++
			}
		}
		if score > bestScore && !slices.ContainsFunc(required, a.excludes) {
			best, bestScore = form, score
		}
	}
	return best
}

// namedOptions returns the options of the call, and those of its fix that advice may lead to.
func (a *Args) namedOptions(fix string) []string {
	named, _ := a.sortWords()
	for _, long := range longNames(fix) {
		if !slices.Contains(dangerous, long) && !a.excludes(long) {
			named = append(named, long)
		}
	}
	return named
}

// longNames returns the long options in a text, without their dashes.
func longNames(text string) (names []string) {
	for _, rest := range strings.Split(text, "--")[1:] {
		after := strings.TrimLeft(rest, "abcdefghijklmnopqrstuvwxyz-")
		names = append(names, strings.TrimSuffix(rest, after))
	}
	return names
}

// withOwnCluster returns a line of a usage with the first of the named options that names a cluster.
func withOwnCluster(form string, named []string) string {
	ways := []string{BootstrapServer + " ADDRESSES", BootstrapController + " ADDRESSES", Config + " FILE", ConfigFromEnv}
	for _, way := range ways {
		if long, _, _ := strings.Cut(way, " "); slices.Contains(named, long) {
			return strings.NewReplacer(ways[0], way, ways[1], way).Replace(form)
		}
	}
	return form
}
