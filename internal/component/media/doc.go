// Package media holds what several kinds of component share for codecs, mixing, composition and containers. It
// belongs to the component layer.
package media
