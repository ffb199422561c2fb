# The load of TestDeploymentsLoseNoCall. Half of the callers wait for jobs, and half make cheap calls.

defmodule Callers do
  def start(count) do
    :ets.new(Callers, [:named_table, :public])
    Process.put(:callers, for(i <- 1..count, do: Task.async(fn -> loop(rem(i, 2), i * 1_000_000, []) end)))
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

  defp call(kind, id) do
    report = "report #{id}"

    case {kind, apply(Shop.Reports, :call, [if(kind == 0, do: {:render, id}, else: :where)])} do
      {0, {:ok, ^report}} -> []
      {1, {:ok, node}} -> :ets.insert(Callers, {node}) && []
      wrong -> [wrong]
    end
  catch
    :exit, reason -> [reason]
  end
end
