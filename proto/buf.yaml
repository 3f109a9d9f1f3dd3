version: v2
lint:
  use: [STANDARD, COMMENTS]
breaking:
  use: [FILE]
  # Nodes talk only to nodes with the same rules.
  ignore: [strongroom/peer]
