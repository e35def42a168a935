//go:build !linux

package nodetest

// DropPowerOverFiles does nothing: only Linux has capabilities. Elsewhere, do not run the tests as root.
func DropPowerOverFiles() {}
