defmodule Fjord.Test.Browser do
  @moduledoc "A peer's websocket, without media."

  @doc "Connects a result of `Fjord.add_peer/2`, with metadata as JSON text."
  @spec join(map(), String.t()) :: port()
  def join(peer, metadata) do
    uri = URI.parse(peer.url)
    {:ok, socket} = :gen_tcp.connect(to_charlist(uri.host), uri.port, [:binary, active: false])

    :ok =
      :gen_tcp.send(socket, [
        "GET #{uri.path} HTTP/1.1\r\nHost: #{uri.host}\r\nConnection: upgrade\r\nUpgrade: websocket\r\n",
        "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: #{Base.encode64(<<0::128>>)}\r\n\r\n"
      ])

    {:ok, "HTTP/1.1 101" <> _} = :gen_tcp.recv(socket, 0, 30_000)
    frame(socket, 2, field(2, field(1, peer.token)))
    {:ok, _authenticated} = :gen_tcp.recv(socket, 0, 30_000)
    frame(socket, 2, field(3, field(1, ~s({"type":"connect","data":{"metadata":#{metadata}}}))))
    read_until(socket, ~s("connected"))
    socket
  end

  @spec leave(port()) :: :ok
  def leave(socket) do
    frame(socket, 8, <<1000::16>>)

    Stream.repeatedly(fn -> :gen_tcp.recv(socket, 0, 30_000) end)
    |> Enum.find(&match?({:error, _}, &1))

    :gen_tcp.close(socket)
  end

  defp read_until(socket, text, read \\ "") do
    {:ok, data} = :gen_tcp.recv(socket, 0, 30_000)
    unless read <> data =~ text, do: read_until(socket, text, read <> data)
  end

  defp frame(socket, opcode, data) do
    size =
      if byte_size(data) < 126, do: <<byte_size(data)::7>>, else: <<126::7, byte_size(data)::16>>

    :ok = :gen_tcp.send(socket, <<8::4, opcode::4, 1::1, size::bits, 0::32, data::binary>>)
  end

  defp field(number, data), do: <<number * 8 + 2>> <> varint(byte_size(data)) <> data
  defp varint(n) when n < 128, do: <<n>>
  defp varint(n), do: <<128 + rem(n, 128)>> <> varint(div(n, 128))
end
