// Package wire is the layer of formats that several other layers read or write, such as LiveKit's protocol, the
// frames of agents and the dashboard's data. A format that only one package uses stays in that package.
package wire
