# elixir --sname app@localhost --cookie a-secret rooms.exs f1@localhost
[name] = System.argv()
fjord = fn function, args -> :erpc.call(String.to_atom(name), Fjord, function, args, 15_000) end

{:ok, subscription} = fjord.(:subscribe, [self()])
monitor = Process.monitor(subscription)

{:ok, room} = fjord.(:create_room, [%{max_peers: 10, video_codec: :h264}])
{:ok, peer} = fjord.(:add_peer, [room.id, %{permissions: %{publish_video: false}}])

# A browser needs these two values.
IO.puts("url: #{peer.peer_websocket_url}\ntoken: #{peer.token}")
IO.gets("Connect a client, then press Enter.\n")

{:ok, %{peers: [%{status: status}]}} = fjord.(:get_room, [room.id])
IO.puts("The peer is #{status}.")

{:ok, _} = fjord.(:delete_peer, [room.id, peer.id])
{:ok, _} = fjord.(:delete_room, [room.id])
{:error, :room_not_found} = fjord.(:get_room, [room.id])

Stream.repeatedly(fn ->
  receive do
    {:fjord, type, %{room_id: id}} when id == room.id -> type
    {:DOWN, ^monitor, :process, _, reason} -> exit({:subscription_lost, reason})
  end
end)
|> Stream.each(&IO.puts("notification: #{&1}"))
|> Enum.find(&(&1 == :room_deleted))

{:ok, _} = fjord.(:unsubscribe, [self()])
