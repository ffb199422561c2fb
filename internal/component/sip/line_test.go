package sip

import "testing"

func FuzzPhoneSDP(f *testing.F) {
	f.Add((&line{port: 4000}).offer("192.0.2.1"))
	f.Add([]byte("v=0\r\no=- 1 1 IN IP4 a\r\ns=-\r\nt=0 0\r\nm=video 0 RTP/AVP 8\r\nm=audio 9/2 RTP/AVP 101 0\r\nc=IN IP4 192.0.2.1/127\r\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		var l line
		err := l.answered(text)
		if to := l.to.Load(); (err == nil) != (to != nil && to.IsValid() && to.Port() != 0) {
			t.Errorf("sends to %v: %v", to, err)
		}
	})
}
