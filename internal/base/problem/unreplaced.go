package problem

// FixUnreplaced returns the fix for a reference to a config provider, such as ${env:DATA}, that was not replaced.
// process names who has read the reference: "this command" or "the node".
func FixUnreplaced(process string) string {
	return "give " + process + " the variable or the file that the reference names\n" +
		`if it has that already, see "If a reference is not replaced" in docs/configuration.md`
}
