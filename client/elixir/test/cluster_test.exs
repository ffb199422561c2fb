defmodule Fjord.ClusterTest do
  use ExUnit.Case, async: true
  @moduletag :cluster

  setup_all do
    Stream.interval(20) |> Stream.take(1500) |> Enum.find(fn _ -> length(Fjord.nodes()) == 3 end)
    assert {[_, _, _], []} = {Fjord.nodes(), Node.list()}
    :ok
  end

  setup do
    {:ok, room} = Fjord.create_room()
    %{room: room}
  end

  test "a retry on any node finds the same peer", %{room: room} do
    id = Fjord.Creation.uuid()

    for node <- Fjord.nodes(),
        do:
          assert(
            {:ok, %{id: ^id}} =
              :erpc.call(node, Fjord, :add_peer, [room, [], [peer_id: id, retry: true]])
          )

    assert {:ok, %{peers: [_]}} = Fjord.get_room(room)
  end

  test "any node serves a room's operations", %{room: room} do
    for node <- Fjord.nodes() do
      call = &:erpc.call(node, Fjord, &1, [room | &2])
      assert {:ok, agent} = call.(:add_peer, [[type: :agent, subscribe_mode: :manual]])
      assert agent.peer_websocket_url =~ "/socket/agent/"
      assert {:ok, _} = call.(:update_peer, [agent, [permissions: [publish_audio: false]]])
      assert {:ok, %{token: <<_, _::binary>>}} = call.(:refresh_token, [agent])
      assert {:ok, %{url: "http" <> _, expires_at: %DateTime{}}} = call.(:create_invitation, [])

      assert {:ok, %{type: :recording} = recording} =
               call.(:add_component, [[type: :recording, format: :mp4]])

      assert {:ok, _} = call.(:delete_component, [recording])
      assert {:error, :component_not_found} = call.(:delete_component, [recording])
      assert {:error, :peer_not_connected} = call.(:message_peer, [agent, [message: %{a: 1}]])
      assert {:error, :peer_not_found} = call.(:refresh_token, ["a/b c+"])
    end

    assert {:ok, %{peers: [%{permissions: %{publish_audio: false}} | _]}} = Fjord.get_room(room)
  end

  test "errors name the field", %{room: room} do
    assert {:error, {:unknown_key, :maxpeers}} = Fjord.create_room(maxpeers: 1)
    assert {:error, {:invalid, :options, _}} = Fjord.create_room("demo")

    assert {:error, {:invalid, :identity, _}} =
             Fjord.add_peer(room, identity: String.duplicate("x", 5000))

    assert {:error, {:invalid, :muted, _}} = Fjord.mute_track(room, "p", "t")
    assert {:error, {:invalid, :component_id, _}} = Fjord.delete_component(room, "")

    assert {:error, {:invalid, :valid_seconds, _}} =
             Fjord.create_invitation(room, valid_seconds: -1)

    assert {:error, {:invalid, :message, _}} =
             Fjord.message_room(room, message: String.duplicate("x", 100_000))

    assert {:error, {:invalid, :after, _}} = Fjord.get_events(after: "nonsense")
    assert {:error, {:refused, text}} = Fjord.add_component(room, type: :hls)
    assert text =~ "FJ_COMPONENTS_USED"
    assert {:error, :room_not_found} = Fjord.create_invitation("unknown")
  end

  test "every read without arguments succeeds" do
    {:ok, operations} = :file.consult("priv/operations.term")

    for {name, [], _options, :get, _path, _summary} <- operations do
      args = if function_exported?(Fjord, name, 0), do: [], else: [hd(Fjord.nodes())]
      assert {^name, {:ok, _}} = {name, apply(Fjord, name, args)}
    end
  end

  test "the stored streams of all nodes" do
    assert Fjord.get_recordings() == {:ok, []}
  end

  test "the stored streams of one node" do
    assert Fjord.get_recordings(node: hd(Node.list(:connected))) == {:ok, []}
    assert Fjord.get_recordings(node: :self) == {:ok, []}
    assert {:error, _} = Fjord.get_recordings(node: "no name")
  end
end
