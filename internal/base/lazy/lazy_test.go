package lazy

import "testing"

func TestPanicIsNotStored(t *testing.T) {
	calls := 0
	get := Value(func() int {
		calls++
		if calls == 1 {
			panic("first")
		}
		return calls
	})
	func() {
		defer func() {
			if v := recover(); v != "first" {
				t.Errorf("the first call recovered %v, want its panic", v)
			}
		}()
		get()
	}()
	if second, third := get(), get(); second != 2 || third != 2 {
		t.Errorf("later calls returned %d and %d, want the result of the second computation", second, third)
	}
}
