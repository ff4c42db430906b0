// A program that runs a server also gets `ServerEvent` and `ServerID`.
@_exported public import ConclaveConsensus
@_exported public import ConclaveStorage
