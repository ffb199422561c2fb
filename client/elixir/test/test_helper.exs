# Without FJORD_NODES the tests use the fake. TestMixPackage also runs them against real nodes.
Code.require_file("support/browser.exs", __DIR__)
nodes = System.get_env("FJORD_NODES")
{:ok, _} = Fjord.start_link(nodes: nodes, fake: nodes == nil)
ExUnit.start(exclude: [if(nodes, do: :fake, else: :cluster)], assert_receive_timeout: 30_000)
