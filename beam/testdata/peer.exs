# The Elixir node of TestElixir. The test sends it expressions through Peer.eval/1.

defmodule Shop.Order do
  defstruct [:id, :note, :count, :status, :flags, :due, :opens, :paid_at, :inserted_at, :seen_at, :tags, :ids, :meta]

  def full do
    %__MODULE__{
      id: 1, note: "gift", count: 2, status: :paid, flags: [:new, :large],
      due: ~D[2026-01-02], opens: ~T[08:30:00], paid_at: ~U[2026-01-02 03:04:05Z],
      inserted_at: ~N[2026-01-02 03:04:05.678], seen_at: ~U[2026-01-02 03:04:05.678901Z],
      tags: MapSet.new([:b, :a]), ids: MapSet.new(1..40), meta: {:loaded, ~D[2025-12-31]}
    }
  end
end

defmodule Peer do
  use GenServer

  def eval(code) do
    {value, _} = Code.eval_string(code)
    inspect(value)
  rescue
    error -> inspect(error.__struct__)
  end

  # Returns the milliseconds from a service's end to its next reply, the reason, and that reply.
  def crash({name, node} = service, cause) do
    first_reply(service)
    GenServer.call(service, :use, 60_000)
    ref = Process.monitor(service)
    cause.(:erpc.call(node, :erlang, :whereis, [name]))

    receive do
      {:DOWN, ^ref, :process, _, reason} ->
        {microseconds, reply} = :timer.tc(fn -> first_reply(service) end)
        {div(microseconds, 1000), reason, reply}
    end
  end

  defp first_reply(service) do
    GenServer.call(service, :used, 60_000)
  catch
    :exit, {:noproc, _} -> first_reply(service)
  end

  # Calls a service and a function in turn, 100 times a second, until their node disconnects.
  # Returns the number of successes, and the results that are neither a success nor an exit.
  def call_until_down(node) do
    true = Node.connect(node)

    results =
      [fn -> GenServer.call({Shop.Query, node}, :query, 60_000) end, fn -> :erpc.call(node, Shop.Query, :query, []) end]
      |> Stream.cycle()
      |> Stream.take_while(fn _ -> Process.sleep(10) && node in Node.list() end)
      |> Enum.map(fn call -> Task.async(fn -> outcome(call) end) end)
      |> Task.await_many(60_000)

    {Enum.count(results, &(&1 == :ok)), Enum.reject(results, &(&1 in [:ok, :exit]))}
  end

  defp outcome(call) do
    call.()
  catch
    :exit, _ -> :exit
    :error, {:erpc, :noconnection} -> :exit
    :error, reason -> reason
  end

  @impl true
  def init(_), do: {:ok, []}

  @impl true
  def handle_call({:echo, reply}, _from, seen), do: {:reply, reply, seen}
  def handle_call(:seen, _from, seen), do: {:reply, seen, seen}

  # The messages of Phoenix.PubSub's PG2 adapter.
  @impl true
  def handle_info({:forward_to_local, _topic, message, _dispatcher}, seen), do: {:noreply, seen ++ [message]}

  def handle_info(:tick, seen) do
    for pid <- :pg.get_members(Phoenix.PubSub, Shop.PubSub.Adapter), node(pid) != node() do
      send(pid, {:forward_to_local, "ticks", :erlang.system_info(:creation), Phoenix.PubSub})
    end

    {:noreply, seen}
  end
end

{:ok, _} = :pg.start_link(Phoenix.PubSub)
{:ok, peer} = GenServer.start_link(Peer, nil, name: Peer)
:ok = :pg.join(Phoenix.PubSub, Shop.PubSub.Adapter, peer)
:yes = :global.register_name(Shop.Leader, peer)
:timer.send_interval(50, peer, :tick)
IO.puts("ready")
Process.sleep(:infinity)
