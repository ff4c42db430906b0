import ConclaveCommandKit

/// The entry point of `conclave`. All logic is in `ConclaveCommandKit`, so that tests can import it.
@main
struct Main {
    static func main() async { await ToolProcess.run() }
}
