defmodule Fjord.MixProject do
  use Mix.Project

  def project do
    [
      app: :fjord,
      version: "0.1.0",
      elixir: "~> 1.14",
      description: "Video calls on Fjord nodes in your BEAM cluster",
      deps: []
    ]
  end

  # A release needs :ssl for distribution over TLS.
  def application, do: [extra_applications: [:logger, :crypto, :ssl]]
end
