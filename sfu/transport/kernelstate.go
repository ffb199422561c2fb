package transport

// WantedBuffer is the size in bytes that a media socket requests for each of its kernel buffers.
const WantedBuffer = kernelBuffer

// KernelState is what the operating system reports of the UDP sockets of a media port. It is zero on
// other systems than Linux.
type KernelState struct {
	// ReceiveBuffer and SendBuffer are the sizes in bytes that the kernel has granted, which
	// net.core.rmem_max and net.core.wmem_max limit.
	ReceiveBuffer, SendBuffer int
	// Dropped counts the datagrams that the kernel has dropped before the node has read them.
	Dropped int64
}

// Kernel reads the state of all sockets, including that of ListenPrivate.
func (s *Socket) Kernel() KernelState {
	state := s.kernelState()
	ports := s.readers.ports()
	if at := s.private.Load(); at != nil {
		ports = append(ports, at.port)
	}
	for _, port := range ports {
		state.Dropped += port.kernelState().Dropped
	}
	return state
}
