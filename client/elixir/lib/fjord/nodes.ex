defmodule Fjord.Nodes do
  @moduledoc false
  # Finds the Fjord nodes, and publishes those that respond in an ETS table.

  use GenServer
  require Logger

  @interval 1_000
  @probe_timeout 3_000
  @warn_after 10_000
  # A Fjord node connects before it serves calls, so other nodes are probed again, less and less often.
  @max_backoff 60_000
  # Nodes whose RTTs fall into one step are equally near.
  @rtt_step 20
  @not_distributed "This VM is not distributed. Start it with a node name and Fjord's cookie, as in " <>
                     "`iex --sname app@localhost --cookie COOKIE -S mix phx.server`. In tests, use `{Fjord, fake: true}`."

  @spec start_link(keyword()) :: GenServer.on_start()
  def start_link(options), do: GenServer.start_link(__MODULE__, options, name: __MODULE__)

  @doc "Returns the nodes with their status, the preferred one first."
  @spec all() :: [{node(), map()}]
  def all, do: lookup(:nodes)

  @spec timeout() :: pos_integer()
  def timeout, do: lookup(:timeout)

  @spec fake?() :: boolean()
  def fake?, do: Keyword.has_key?(all(), Fjord.Fake)

  @doc "Fails with advice in the log if waiting for a Fjord node is pointless."
  @spec check_distributed() :: :ok | {:error, :no_nodes}
  def check_distributed do
    if Node.alive?() or fake?() do
      :ok
    else
      Logger.error("Cannot call Fjord. " <> @not_distributed)
      {:error, :no_nodes}
    end
  end

  defp lookup(key) do
    :ets.lookup_element(__MODULE__, key, 2)
  rescue
    ArgumentError ->
      reraise "Fjord is not started; add it to your supervision tree", __STACKTRACE__
  end

  @impl true
  def init(options) do
    :ets.new(__MODULE__, [:named_table, read_concurrency: true])
    :ets.insert(__MODULE__, nodes: [], timeout: options[:timeout])

    if options[:fake] do
      :ets.insert(__MODULE__, nodes: [{Fjord.Fake, %{address: "localhost:5002"}}])
    else
      :net_kernel.monitor_nodes(true, node_type: :all)
      Process.send_after(self(), :warn, @warn_after)
      send(self(), :tick)
    end

    {:ok,
     %{configured: names(options[:nodes]), members: [], up: %{}, probing: %{}, failures: %{}}}
  end

  defp names(nodes) do
    for entry <- List.wrap(nodes), name <- String.split("#{entry}", ~r/[\s,]+/, trim: true) do
      unless name =~ "@",
        do: raise(ArgumentError, "#{inspect(name)} is not a node name such as fjord@10.0.0.1")

      String.to_atom(name)
    end
  end

  @impl true
  def handle_info(:tick, state) do
    Process.send_after(self(), :tick, @interval)
    expected = state.configured ++ state.members
    connected = Node.list(:connected)

    due =
      Enum.filter(connected, &(state.failures[&1] == nil or state.failures[&1].retry_at <= now()))

    {:noreply,
     probe(%{state | failures: Map.take(state.failures, expected ++ connected)}, expected ++ due)}
  end

  def handle_info({:nodeup, node, _info}, state),
    do: {:noreply, probe(%{state | failures: Map.delete(state.failures, node)}, [node])}

  def handle_info({:nodedown, node, _info}, state),
    do: {:noreply, record(state, node, {:error, :noconnection})}

  def handle_info({:probed, node, result}, state),
    do: {:noreply, record(%{state | probing: Map.delete(state.probing, node)}, node, result)}

  def handle_info(:warn, state) do
    Process.send_after(self(), :warn, @max_backoff)
    if state.up == %{}, do: Logger.warning("No Fjord node responds. " <> advice(state))
    {:noreply, state}
  end

  defp probe(state, nodes) do
    parent = self()

    for node <- nodes, node != node(), reduce: state do
      %{probing: %{^node => _}} = state ->
        state

      state ->
        put_in(
          state.probing[node],
          spawn_link(fn -> send(parent, {:probed, node, status(node)}) end)
        )
    end
  end

  defp status(node) do
    start = now()
    {:ok, status} = :erpc.call(node, Fjord, :node_status, [], @probe_timeout)
    {:ok, Map.put(status, :rtt, now() - start)}
  catch
    :error, {:erpc, reason} -> {:error, reason}
    _kind, _reason -> {:error, :other_node}
  end

  defp record(state, node, {:ok, status}) do
    known = state.up[node]
    up = Map.put(state.up, node, %{status | rtt: min(status.rtt, (known || status).rtt)})
    unless known, do: report(:up, node, up, "responds")
    members = up |> Enum.flat_map(fn {name, status} -> [name | status.members] end) |> Enum.uniq()

    %{state | up: publish(up), members: members, failures: Map.delete(state.failures, node)}
    |> probe(members -- state.members)
  end

  defp record(state, node, {:error, reason}) do
    {known, up} = Map.pop(state.up, node)
    if known, do: report(:down, node, up, "does not respond: #{reason}")
    backoff = min(2 * (state.failures[node][:backoff] || 25), @max_backoff)
    failure = %{reason: reason, backoff: backoff, retry_at: now() + backoff}
    %{state | up: publish(up), failures: Map.put(state.failures, node, failure)}
  end

  # The hash spreads an application's nodes over equally near Fjord nodes.
  defp publish(up) do
    rank = fn {name, status} ->
      {not status.ready, div(status.rtt, @rtt_step), :erlang.phash2({node(), name})}
    end

    :ets.insert(__MODULE__, nodes: Enum.sort_by(up, rank))
    up
  end

  defp report(change, node, up, text) do
    Logger.info("Fjord node #{node} #{text}")
    Fjord.Telemetry.emit([:node, change], %{nodes: map_size(up)}, %{node: node})
  end

  defp advice(state) do
    cond do
      not Node.alive?() ->
        @not_distributed

      state.configured == [] ->
        "Connect this node to one, or set the option :nodes."

      true ->
        Enum.map_join(state.configured, " ", &"#{&1} #{explain(state.failures[&1][:reason])}")
    end
  end

  defp explain(:other_node), do: "is still starting, or is not Fjord."
  defp explain(_reason), do: "cannot be reached; check its name, the cookie and the firewall."

  defp now, do: System.monotonic_time(:millisecond)
end
