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
