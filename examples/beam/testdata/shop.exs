# The Elixir side of the examples: a cart, a caller of reports, and broadcasts as those of
# Phoenix.PubSub 2, of which only the node's worker is here, so that only Elixir is needed.

defmodule Shop.Item do
  defstruct [:sku, :price]
end

defmodule Shop.Cart do
  use GenServer

  def start_link(_), do: GenServer.start_link(__MODULE__, %{}, name: __MODULE__)

  @impl true
  def init(carts), do: {:ok, carts}

  @impl true
  def handle_call({:add, who, %Shop.Item{} = item}, _from, carts) do
    {:reply, :ok, Map.update(carts, who, [item], &(&1 ++ [item]))}
  end

  def handle_call({:items, who}, _from, carts) do
    case carts do
      %{^who => items} -> {:reply, {:ok, items}, carts}
      _ -> {:reply, {:error, {:no_cart, who}}, carts}
    end
  end

  def handle_call(:who, {pid, _}, carts), do: {:reply, pid, carts}
end

defmodule Shop.Reports do
  def call(request) do
    GenServer.call({:global, __MODULE__}, request)
  catch
    :exit, {reason, _} when reason in [:shutdown, :noproc] ->
      GenServer.call({:global, __MODULE__}, request)
  end
end

{:ok, _} = :pg.start_link(Phoenix.PubSub)
{:ok, _} = Shop.Cart.start_link([])
{:ok, _} = Registry.start_link(keys: :unique, name: Shop.Registry)
{:ok, _} = Agent.start_link(fn -> 42 end, name: {:via, Registry, {Shop.Registry, "answer"}})
:yes = :global.register_name("cart", Process.whereis(Shop.Cart))

defmodule Shop.Orders do
  def broadcast(number) do
    for pid <- :pg.get_members(Phoenix.PubSub, Shop.PubSub.Adapter) do
      send(pid, {:forward_to_local, "orders", {:order, number}, Phoenix.PubSub})
    end

    Process.sleep(200)
    broadcast(number + 1)
  end
end

spawn(fn -> Shop.Orders.broadcast(1) end)

for line <- IO.stream(:stdio, :line) do
  {value, _} = Code.eval_string(line)
  IO.puts("= " <> inspect(value))
end

Process.sleep(:infinity)
