# An application that assumes that every node in Node.list() runs its code. It prints a line
# "noticed: ..." for each visible node that comes or goes and for each job or lock that fails.
# It evaluates the lines "NUMBER EXPRESSION" of its standard input.
defmodule App do
  def work, do: :done

  def rounds, do: :counters.get(:persistent_term.get(:rounds), 1)

  def start do
    :persistent_term.put(:rounds, :counters.new(1, []))
    :ok = :net_kernel.monitor_nodes(true)
    spawn_link(&distribute/0)
    main = self()
    spawn_link(fn -> serve(main) end)
    IO.puts("started")
    watch()
  end

  defp watch do
    receive do
      :eof -> :ok
      event -> IO.puts("noticed: #{inspect(event)}") && watch()
    end
  end

  defp distribute do
    for target <- [node() | Node.list()] do
      result = :global.trans({:jobs, self()}, fn -> :rpc.call(target, App, :work, []) end)
      if result != :done, do: IO.puts("noticed: job on #{target} failed")
    end

    :counters.add(:persistent_term.get(:rounds), 1, 1)
    Process.sleep(100)
    distribute()
  end

  defp serve(main) do
    for line <- IO.stream(:stdio, :line) do
      [number, code] = String.split(line, " ", parts: 2)
      {value, _} = Code.eval_string(code)
      IO.puts("value #{number}: #{inspect(value, limit: :infinity)}")
    end

    send(main, :eof)
  end
end

App.start()
