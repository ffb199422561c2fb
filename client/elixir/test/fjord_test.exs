defmodule :telemetry do
  def execute(event, measurements, metadata) do
    if Process.get(:telemetry), do: send(self(), {event, measurements, metadata})
  end
end

defmodule FjordTest do
  # The fake and real nodes must both pass the tests without a tag.
  use ExUnit.Case, async: true

  setup do
    {:ok, room} = Fjord.create_room(max_peers: 2)
    %{room: room}
  end

  test "rooms and peers", %{room: room} do
    assert {:error, :room_already_exists} = Fjord.create_room(%{"roomId" => room.id})

    assert {:ok, peer} =
             Fjord.add_peer(room,
               identity: 7,
               attributes: [
                 role: :host,
                 since: ~U[2026-01-01 10:00:00Z],
                 at: ~N[2026-01-01 10:00:00.120]
               ]
             )

    assert peer.identity == "7"

    assert peer.attributes == %{
             "role" => "host",
             "since" => "2026-01-01T10:00:00Z",
             "at" => "2026-01-01T10:00:00.120"
           }

    assert {:ok, same} = Fjord.add_peer(room.id, %{identity: "7"})
    assert same.id == peer.id
    assert {:ok, _} = Fjord.add_peer(room)
    assert {:error, :room_full} = Fjord.add_peer(room)
    assert {:ok, _} = Fjord.delete_peer(room, peer, reason: "bye")
    assert {:error, :peer_not_found} = Fjord.delete_peer(room, peer)
    assert {:ok, rooms} = Fjord.list_rooms()
    assert [%{peers: [_]}] = Enum.filter(rooms, &(&1.id == room.id))
    assert Fjord.delete_room(room) == {:ok, %{id: room.id}}
    assert {:error, :room_not_found} = Fjord.get_room(room)
    assert {:error, {:invalid, :room_id, _}} = Fjord.get_room(nil)
  end

  test "a guest and its room have all keys", %{room: room} do
    assert {:ok, %{identity: nil, attributes: %{}, hidden: false}} = Fjord.add_peer(room)
    assert {:ok, %{config: %{persistent: false}, peers: [peer]}} = Fjord.get_room(room)
    assert %{identity: nil, hidden: false, permissions: %{send_messages: false}} = peer
  end

  test "a peer has a complete URL", %{room: room} do
    {:ok, peer} = Fjord.add_peer(room)
    assert peer.url == "ws://" <> peer.peer_websocket_url
  end

  test "a viewer is hidden until its promotion", %{room: room} do
    {:ok, peer} = Fjord.add_peer(room, hidden: true)
    :ok = Fjord.subscribe(room)
    assert_received {:fjord, :room_state, state}

    hidden_after = fn count ->
      for _ <- 1..count, reduce: state do
        state ->
          assert_receive {:fjord, type, details}
          Fjord.Room.apply(state, type, details)
      end
      |> then(& &1.peers[peer.id].hidden)
    end

    {:ok, _} =
      Fjord.update_peer(room, peer, attributes: [a: 1], permissions: [send_messages: true])

    assert hidden_after.(2)
    {:ok, _} = Fjord.promote_viewer(room, peer)
    refute hidden_after.(2)
  end

  @tag :fake
  test "the end of a meeting removes the peers that are connected", %{room: room} do
    {:ok, guest} = Fjord.add_peer(room)
    {:ok, %{id: next}} = Fjord.add_peer(room)
    Fjord.Fake.connect(guest)
    :ok = Fjord.subscribe(room)

    assert {:ok, %{room_id: _}} = Fjord.end_meeting(room)
    assert_received {:fjord, :peer_disconnected, %{reason: :removed}}
    assert {:ok, %{peers: [%{id: ^next}]}} = Fjord.get_room(room)
    assert {:error, :room_not_found} = Fjord.end_meeting("absent")
  end

  test "a topic is not a room id" do
    assert {:error, {:invalid, :room_id, _}} = Fjord.create_room(room_id: "room:1")
  end

  test "adding an identity again updates its peer", %{room: room} do
    {:ok, _} =
      Fjord.add_peer(room,
        identity: 1,
        attributes: [name: "Ana", role: :host],
        permissions: [subscribe: false]
      )

    :ok = Fjord.subscribe(room)

    {:ok, peer} =
      Fjord.add_peer(room,
        identity: 1,
        attributes: [name: "Anna"],
        permissions: [publish_audio: false]
      )

    assert peer.attributes == %{"name" => "Anna"}
    assert %{subscribe: false, publish_audio: false, publish_video: true} = peer.permissions
    assert_receive {:fjord, :peer_metadata_updated, %{attributes: %{"name" => "Anna"}}}
  end

  test "a subscriber gets the state first, and then only its room's events", %{room: room} do
    {:ok, %{id: first}} = Fjord.add_peer(room, identity: :ana)
    assert :ok = Fjord.subscribe(room)
    assert_received {:fjord, :room_state, %Fjord.Room{peers: %{^first => %{identity: "ana"}}}}
    {:ok, _other} = Fjord.create_room()
    {:ok, %{id: second}} = Fjord.add_peer(room)
    assert_receive {:fjord, :peer_added, %{peer_id: ^second, timestamp: %DateTime{}}}
    refute_received {:fjord, _, _}
    {:ok, _} = Fjord.delete_room(room)
    assert_receive {:fjord, :room_deleted, _}
  end

  test "a room can be created after the subscription" do
    id = System.unique_integer([:positive])
    :ok = Fjord.subscribe(id)
    assert_received {:fjord, :room_state, %Fjord.Room{exists: false}}
    {:ok, _} = Fjord.create_room(room_id: id)
    assert_receive {:fjord, :room_created, _}
    :ok = Fjord.unsubscribe(id)

    Task.await(
      Task.async(fn ->
        :ok = Fjord.subscribe(id)
        {:ok, _} = Fjord.add_peer(id)
        assert_receive {:fjord, :peer_added, _}
      end),
      :infinity
    )

    refute_received {:fjord, _, _}
  end

  test "a subscriber need not wait for the state", %{room: room} do
    assert :ok = Fjord.subscribe(room, wait: false)
    assert_receive {:fjord, :room_state, %Fjord.Room{exists: true}}
    {:ok, _} = Fjord.add_peer(room)
    assert_receive {:fjord, :peer_added, _}
  end

  test "a subscriber of all rooms resumes from its cursor", %{room: %{id: id} = room} do
    assert {:error, {:invalid, :after, _}} = Fjord.subscribe_all(after: "nonsense")
    :ok = Fjord.subscribe_all()
    assert_received {:fjord, :cursor, %{cursor: cursor}}
    assert Fjord.subscribe_all() == {:error, :already_subscribed}
    {:ok, %{id: first}} = Fjord.add_peer(room)
    assert_receive {:fjord, :peer_added, %{peer_id: ^first, event_id: event_id}}
    :ok = Fjord.unsubscribe_all()
    {:ok, %{id: second}} = Fjord.add_peer(room)

    for {from, wait} <- [{cursor, true}, {"", true}, {:start, false}] do
      :ok = Fjord.subscribe_all(after: from, wait: wait)
      assert_receive {:fjord, :peer_added, %{peer_id: ^first, event_id: ^event_id}}
      assert_receive {:fjord, :peer_added, %{peer_id: ^second}}
      :ok = Fjord.unsubscribe_all()
    end

    assert_received {:fjord, :room_created, %{room_id: ^id}}
    refute_received {:fjord, :peer_added, %{room_id: ^id}}
  end

  test "each call takes a timeout", %{room: room} do
    assert {:ok, _} = Fjord.add_peer(room, identity: "ana", timeout: 30_000)
    assert {:ok, _} = Fjord.get_room(room, %{timeout: 30_000})
    assert {:error, {:invalid, :timeout, _}} = Fjord.list_rooms(timeout: 0)
    assert Fjord.get_room(room, timeuot: 1) == {:error, {:unknown_key, :timeuot}}
  end

  test "telemetry" do
    Process.put(:telemetry, true)
    Fjord.get_room("unknown")

    assert_received {[:fjord, :call, :stop], %{duration: _},
                     %{function: :get_room, error: :room_not_found}}
  end

  @tag :fake
  test "the fake acts as a browser", %{room: room} do
    {:ok, peer} = Fjord.add_peer(room, identity: "ana")
    Fjord.Fake.connect(peer, name: "Ana")
    :ok = Fjord.subscribe(room)
    assert_received {:fjord, :room_state, state}
    assert [%{metadata: %{"name" => "Ana"}}] = Fjord.Room.participants(state)
    Fjord.Fake.disconnect(state.peers[peer.id])
    assert_received {:fjord, :peer_disconnected, %{reason: :left} = details}

    assert [] =
             state |> Fjord.Room.apply(:peer_disconnected, details) |> Fjord.Room.participants()

    assert_raise RuntimeError, ~r/stub/, fn -> Fjord.create_invitation(room) end
  end

  @tag :fake
  @tag timeout: 10_000
  test "a call's timeout ends its retries before the default", %{room: room} do
    Fjord.Fake.stub(:get_room, fn _args -> {:error, :unreachable} end)
    assert Fjord.get_room(room, timeout: 50) == {:error, :unreachable}
    Fjord.Fake.stub(:drain, fn [options] -> {:ok, options} end)
    assert Fjord.drain(Fjord.Fake, timeout: 5, call_timeout: 50) == {:ok, [timeout: 5]}
  end

  @tag :fake
  test "a VM without a node name gets advice at once" do
    script = """
    {:ok, _} = Fjord.start_link(nodes: "f1@localhost", timeout: 3_600_000)
    [{:error, :no_nodes}] = Enum.uniq([Fjord.create_room(), Fjord.subscribe("r"), Fjord.subscribe_all()])
    Logger.flush()
    """

    assert {log, 0} = System.cmd("elixir", ["-pa", Mix.Project.compile_path(), "-e", script])
    assert log =~ "--sname"
  end

  test "a node without an event log is recognized by its code" do
    lacks? = &Fjord.Log.lacks?(%Fjord.Log{missing: [Map.put(&1, :node, "f@h")]}, :f@h)
    assert lacks?.(%{code: :unsupported, reason: "other words"})
    refute lacks?.(%{code: :unreachable, reason: "other words"})
  end

  @tag :fake
  test "a stub gets only valid calls", %{room: room} do
    Fjord.Fake.stub(:add_component, fn _args -> {:ok, :stubbed} end)
    add = &Fjord.add_component(room, &1)
    assert add.(type: :recording, options: %{"format" => "mp4"}) == {:ok, :stubbed}
    assert add.(type: :hls, format: :mp4) == {:error, {:unknown_key, :format}}
    assert {:error, {:invalid, :type, _}} = add.([])
    assert {:error, {:invalid, :source_uri, _}} = add.(type: :rtsp)
  end

  @tag :fake
  test "the docs have each option" do
    {:docs_v1, _, _, _, _, _, docs} = Code.fetch_docs(Fjord)
    [text] = for {{:function, :add_peer, _}, _, _, %{"en" => text}, _} <- docs, do: text

    for key <- ~w(metadata enable_simulcast subscribe_mode send_messages),
        do: assert(text =~ "`:#{key}`")

    refute text =~ "`:options`"
  end

  @tag :fake
  test "after a lost response, only safe calls are repeated", %{room: room} do
    lose_response = fn function, second ->
      Fjord.Fake.stub(function, fn _args ->
        {:error, if(Process.put(function, true), do: second, else: :unreachable)}
      end)
    end

    lose_response.(:create_room, :room_already_exists)
    assert Fjord.create_room(room_id: room.id) == {:ok, room}
    lose_response.(:delete_room, :room_not_found)
    assert Fjord.delete_room(room) == {:ok, %{id: room.id}}
    lose_response.(:message_room, :repeated)
    assert Fjord.message_room(room, message: "hello") == {:error, :unknown_outcome}
  end
end
