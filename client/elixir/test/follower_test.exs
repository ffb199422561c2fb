defmodule Fjord.FollowerTest do
  # It counts the events of all rooms, so no other test may run meanwhile.
  use ExUnit.Case
  @moduletag :fake

  test "a backlog arrives in order, and only as fast as the subscriber reads it" do
    {:ok, %{cursor: cursor}} = Fjord.get_events(after: :now)
    for n <- 1..2_500, do: Fjord.Fake.emit("backlog", :hls_uploaded, %{n: n})
    :ok = Fjord.subscribe_all(after: cursor)
    [{follower, _}] = Registry.lookup(Fjord.Followers, self())
    send(follower, {:read, 0})
    :sys.get_state(follower)
    assert Process.info(self(), :message_queue_len) == {:message_queue_len, 1_001}

    for n <- 1..2_500 do
      assert_receive {:fjord, :hls_uploaded, details}
      assert details.n == n
    end
  end

  test "the subscription ends with its process" do
    task = Task.async(fn -> {Fjord.subscribe_all(), Registry.lookup(Fjord.Followers, self())} end)
    {:ok, [{follower, _}]} = Task.await(task)
    monitor = Process.monitor(follower)
    assert_receive {:DOWN, ^monitor, _, _, _}
  end
end
