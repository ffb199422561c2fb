# The other end of the random values of TestElixir. It compares whatever Go sends with the expected term.

defmodule Values do
  use GenServer

  def start do
    {:ok, pid} = GenServer.start(Values, nil, name: Values)
    :ets.new(Values, [:named_table, :public, {:heir, pid, nil}])
    :pg.join(Phoenix.PubSub, Values.PubSub.Adapter, pid)
  end

  def expect(encoded), do: :ets.insert(Values, {:expected, :erlang.binary_to_term(encoded)})

  defp expected, do: :ets.lookup_element(Values, :expected, 2)

  def check(value) do
    if value === expected(), do: value, else: raise("got #{inspect(value)}, want #{inspect(expected())}")
  end

  def check_ok(value), do: {:ok, check(value)}

  def call_whole(pid), do: check(GenServer.call(pid, expected(), :infinity))

  def call_ok(pid) do
    {:ok, value} = GenServer.call(pid, expected(), :infinity)
    check(value)
  end

  def call_function(node), do: check(:erpc.call(node, Values, :swap, [expected()]))

  @impl true
  def init(_), do: {:ok, nil}

  @impl true
  def handle_call(value, _from, state), do: {:reply, check_ok(value), state}

  @impl true
  def handle_info({:forward_to_local, topic, value, dispatcher}, state) do
    value = if topic == "hello", do: value, else: check(value)

    for pid <- :pg.get_members(Phoenix.PubSub, Values.PubSub.Adapter), pid != self() do
      send(pid, {:forward_to_local, topic <> "/back", value, dispatcher})
    end

    {:noreply, state}
  end

  def handle_info({:"ETS-TRANSFER", _, _, _}, state), do: {:noreply, state}
end
