defmodule Fjord.Client do
  @moduledoc false
  # Calls with retries and failover. They run in the caller, so no process serializes them.

  alias Fjord.{Input, Nodes, Telemetry}

  # Longer than a node waits for the room's owner, so that the node's own error arrives first.
  @attempt_timeout 7_000
  @max_backoff 500

  @typedoc "`repeated` is true if an earlier attempt may have taken effect."
  @type attempt :: %{node: node(), status: map(), repeated: boolean(), deadline: integer()}
  @typedoc "A call that is `:skipped` has not run. One that is `:uncertain` may have."
  @type outcome :: Fjord.result(term()) | {:skipped | :uncertain, Fjord.reason()}

  @spec call(atom(), list(), pos_integer()) :: Fjord.result(term())
  def call(function, args, timeout), do: run(function, timeout, &request(&1, function, args))

  @spec call_once(atom(), list(), pos_integer()) :: Fjord.result(term())
  def call_once(function, args, timeout),
    do: run(function, timeout, &request_once(&1, function, args))

  @doc "A call of the package itself, which would only clutter the application's telemetry."
  @spec call_internal(atom(), list(), pos_integer() | nil) :: Fjord.result(term())
  def call_internal(function, args, timeout \\ nil),
    do: retry(function, &request(&1, function, args), timeout || @attempt_timeout)

  @doc "Subscribes the caller to one node's live notifications. Returns the monitored subscription, or nil."
  @spec subscribe_live() :: pid() | nil
  def subscribe_live do
    case call_internal(:subscribe, [self(), [all_types: true]]) do
      {:ok, pid} -> tap(pid, &Process.monitor/1)
      {:error, _reason} -> nil
    end
  end

  @spec call_node(term(), atom(), list(), pos_integer()) :: Fjord.result(term())
  def call_node(name, function, args, timeout) do
    with {:ok, name} <- Input.id(name, :node) do
      case Enum.find(Nodes.all(), fn {node, _} -> Atom.to_string(node) == name end) do
        {node, _} -> run(function, timeout, &request_once(%{&1 | node: node}, function, args))
        nil -> {:error, :not_connected}
      end
    end
  end

  @doc "A deletion has succeeded if its retry finds nothing to delete."
  @spec delete(atom(), list(), [atom()], pos_integer()) :: Fjord.result(term())
  def delete(function, args, names, timeout) do
    run(function, timeout, fn attempt ->
      with {:error, reason} <- request(attempt, function, args) do
        if attempt.repeated and missing?(reason),
          do: {:ok, ids(function, args, names)},
          else: {:error, reason}
      end
    end)
  end

  defp missing?({:not_found, _text}), do: true
  defp missing?(reason), do: reason in [:room_not_found, :peer_not_found, :component_not_found]

  defp ids(function, args, names) do
    own = %{delete_room: :room_id, delete_peer: :peer_id}[function]

    for {name, arg} <- Enum.zip(names, args), {:ok, id} <- [Input.id(arg, name)], into: %{} do
      {if(name == own, do: :id, else: name), id}
    end
  end

  @spec run(atom(), pos_integer(), (attempt() -> outcome())) :: Fjord.result(term())
  def run(function, timeout, try_once) do
    Telemetry.span(function, fn ->
      with :ok <- Nodes.check_distributed(), do: retry(function, try_once, timeout)
    end)
  end

  defp retry(function, try_once, timeout) do
    loop(%{
      function: function,
      try_once: try_once,
      deadline: now() + timeout,
      failed: [],
      repeated: false,
      reason: :no_nodes,
      backoff: 10
    })
  end

  defp loop(call) do
    case Enum.find(Nodes.all(), fn {node, _} -> node not in call.failed end) do
      nil ->
        Process.sleep(min(div(call.backoff, 2) + :rand.uniform(call.backoff), remaining(call)))
        continue(%{call | failed: [], backoff: min(2 * call.backoff, @max_backoff)})

      {node, status} ->
        attempt = %{node: node, status: status, repeated: call.repeated, deadline: call.deadline}

        with {kind, reason} when kind in [:skipped, :uncertain] <- call.try_once.(attempt) do
          Telemetry.emit([:call, :retry], %{count: 1}, %{
            function: call.function,
            node: node,
            reason: reason
          })

          repeated = call.repeated or kind == :uncertain
          continue(%{call | failed: [node | call.failed], repeated: repeated, reason: reason})
        end
    end
  end

  defp continue(call) do
    cond do
      remaining(call) > 0 -> loop(call)
      call.repeated -> {:error, :unreachable}
      true -> {:error, call.reason}
    end
  end

  @spec request_once(attempt(), atom(), list()) :: outcome()
  def request_once(attempt, function, args) do
    with {:uncertain, _reason} <- request(attempt, function, args), do: {:error, :unknown_outcome}
  end

  @spec request(attempt(), atom(), list()) :: outcome()
  def request(attempt, function, args) do
    case send_request(attempt, function, args) do
      {:error, :unreachable} -> {:uncertain, :unreachable}
      {:error, :shutdown} -> {:skipped, :shutdown}
      outcome -> outcome
    end
  end

  defp send_request(%{node: Fjord.Fake}, function, args), do: Fjord.Fake.call(function, args)

  defp send_request(%{node: node} = attempt, function, args) do
    if node in Node.list(:connected),
      do: :erpc.call(node, Fjord, function, args, min(remaining(attempt), @attempt_timeout)),
      else: {:skipped, :no_nodes}
  catch
    :error, {:erpc, :system_limit} ->
      {:skipped, :overloaded}

    :error, {:erpc, reason} ->
      {:uncertain, reason}

    :error, {:exception, :undef, _stack} ->
      {:skipped, {:not_supported, "#{node} lacks #{function}; upgrade it"}}

    :exit, _reason ->
      {:uncertain, :exit}
  end

  defp remaining(%{deadline: deadline}), do: max(deadline - now(), 0)
  defp now, do: System.monotonic_time(:millisecond)
end
