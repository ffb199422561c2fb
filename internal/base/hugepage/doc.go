// Package hugepage has Linux use huge pages for the densely used memory of a process that forwards media.
//
// Each packet touches dozens of small objects that were last used milliseconds ago, and in a virtual
// machine their address translations cost about a tenth of all CPU time. Where transparent huge
// pages are set to "always", the kernel does this itself; "never" and GODEBUG=disablethp=1 are respected.
package hugepage
