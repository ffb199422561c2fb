# Runs the example with its cursor in a file, and prints the peer of each visit.
defmodule MyApp.Visits do
  def put(visit) do
    IO.puts("stored #{visit.peer_id} in #{visit.room_name} for #{inspect(visit.attributes)}")
  end

  def put_cursor(cursor) do
    File.write!("cursor.new", cursor)
    File.rename!("cursor.new", "cursor")
    IO.puts("cursor stored")
  end

  def cursor, do: if(File.exists?("cursor"), do: File.read!("cursor"))
end

Code.require_file("example/attendance.ex")
children = [{Fjord, nodes: "n1@10.77.0.1 n2@10.77.0.2 n3@10.77.0.3"}, MyApp.Attendance]
{:ok, _} = Supervisor.start_link(children, strategy: :one_for_one, max_restarts: 0)
Process.sleep(:infinity)
