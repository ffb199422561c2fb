# The load of TestDeploymentsLoseNoCall. Callers wait for jobs, make cheap calls, or fill the connection with large requests.

defmodule Callers do
  def start(count) do
    :ets.new(Callers, [:named_table, :public])
    Process.put(:callers, for(i <- 1..count, do: Task.async(fn -> loop(min(rem(i, 4), 2), i * 1_000_000, []) end)))
    :started
  end

  # Returns once a caller has had a reply from that node.
  def await(node) do
    if :ets.member(Callers, node), do: node, else: Process.sleep(5) && await(node)
  end

  # Returns the failures.
  def stop do
    callers = Process.get(:callers)
    for caller <- callers, do: send(caller.pid, :stop)
    {:failures, callers |> Task.await_many(:infinity) |> Enum.concat()}
  end

  defp loop(kind, id, failures) do
    failures = call(kind, id) ++ failures

    receive do
      :stop -> failures
    after
      1 -> loop(kind, id + 1, failures)
    end
  end

  defp request(0, id), do: {:render, id}
  defp request(1, _), do: :where
  defp request(2, _), do: {:unknown, :binary.copy("0123456789", 100_000)}

  defp call(kind, id) do
    report = "report #{id}"

    case {kind, apply(Shop.Reports, :call, [request(kind, id)])} do
      {0, {:ok, ^report}} -> []
      {1, {:ok, node}} -> :ets.insert(Callers, {node}) && []
      {2, {:error, {:bad_request, _}}} -> []
      wrong -> [wrong]
    end
  catch
    :exit, reason -> [reason]
  end
end
