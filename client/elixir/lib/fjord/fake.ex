defmodule Fjord.Fake do
  @moduledoc """
  An in-memory replacement for a Fjord cluster, for the tests of your application.

  Start the package with `{Fjord, fake: true}`. Rooms, peers and subscriptions then work without a
  server, and `connect/2` acts as a peer's browser:

      {:ok, peer} = Fjord.add_peer(room, identity: "ana")
      Fjord.Fake.connect(peer)
      assert_receive {:fjord, :peer_connected, %{identity: "ana"}}

  Subscribers have a function's events when it returns, so a test can render a LiveView at once.

  `Fjord.update_peer/3`, `Fjord.promote_viewer/2` and `Fjord.end_meeting/1` work too. Other functions raise
  until you `stub/2` them. Every function validates its arguments as a server does, also if it has a stub,
  but the texts of errors may differ. No client can use the fake's tokens, and its rooms and peers never time out.
  Asynchronous tests share it, so they need different room ids.
  """

  use Agent
  alias Fjord.Fake.{Arguments, Cluster, JSON}

  @doc false
  @spec start_link(term()) :: Agent.on_start()
  def start_link(_options), do: Agent.start_link(fn -> {%Cluster{}, %{}} end, name: __MODULE__)

  @doc "Connects a peer from `Fjord.add_peer/2`, `Fjord.get_room/1`, or the details of an event."
  @spec connect(map(), term()) :: :ok
  def connect(peer, metadata \\ nil) do
    {:ok, metadata} = JSON.convert(metadata)
    {:ok, _} = simulate(:connect, [room_of(peer), id(peer, :peer_id), metadata])
    :ok
  end

  @doc "Disconnects a peer."
  @spec disconnect(map(), atom()) :: :ok
  def disconnect(peer, reason \\ :left) do
    {:ok, _} = simulate(:disconnect, [room_of(peer), id(peer, :peer_id), reason])
    :ok
  end

  @doc "Sends any event to the subscribers of a room."
  @spec emit(Fjord.id(), atom(), map()) :: :ok
  def emit(room, type, details \\ %{}) do
    {:ok, _} = simulate(:emit, [id(room, :room_id), type, details])
    :ok
  end

  @doc """
  Replaces a function for the calling process, and for the tasks and LiveViews that it starts.
  `reply` gets the list of arguments.

      Fjord.Fake.stub(:create_room, fn [_options] -> {:error, :no_capacity} end)
  """
  @spec stub(atom(), (list() -> Fjord.result(term()))) :: :ok
  def stub(function, reply) when is_function(reply, 1) do
    key = {self(), function}
    Agent.update(__MODULE__, fn {cluster, stubs} -> {cluster, Map.put(stubs, key, reply)} end)
  end

  @doc false
  @spec call(atom(), list()) :: Fjord.result(term())
  def call(function, args) do
    owners = [self() | Process.get(:"$callers", [])]

    case Agent.get(__MODULE__, fn {_cluster, stubs} ->
           Enum.find_value(owners, &stubs[{&1, function}])
         end) do
      nil -> simulate(function, args)
      # The third argument is the package's own.
      reply when function == :add_peer -> run_stub(reply, function, Enum.take(args, 2))
      reply -> run_stub(reply, function, args)
    end
  end

  defp run_stub(reply, function, args),
    do: with({:ok, _valid} <- Arguments.read(function, args), do: reply.(args))

  defp id(given, key) do
    {:ok, id} = Fjord.Input.id(given, key)
    id
  end

  defp room_of(%{room_id: id}), do: id(id, :room_id)

  defp room_of(%{id: id}) do
    {:ok, rooms} = simulate(:list_rooms, [])

    Enum.find_value(rooms, fn room -> Enum.any?(room.peers, &(&1.id == id)) && room.id end) ||
      raise ArgumentError, "no room has the peer #{id}"
  end

  defp simulate(function, args) do
    step = fn {cluster, stubs} ->
      {result, next} = Cluster.call(cluster, function, args)
      {{result, next.log != cluster.log}, {next, stubs}}
    end

    {result, emitted} = Agent.get_and_update(__MODULE__, step)

    if emitted do
      Fjord.Events.flush()
      Fjord.Follower.flush()
    end

    with :not_simulated <- result do
      raise "Fjord.Fake does not simulate #{function}; call Fjord.Fake.stub/2 in the test"
    end
  end
end
