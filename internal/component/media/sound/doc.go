// Package sound turns what rooms hear (Opus) into what others understand, and back:
// decoding, encoding, mixing and resampling, without a library in C.
package sound

// Rate is how many samples a second mixed sound has. It is stereo.
const Rate = 48000

// channels of mixed sound.
const channels = 2
