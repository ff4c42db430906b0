extension String {
    /// This text, quoted so that a shell reads it as one word.
    package var shellWord: String { "'" + unicodeScalars.map { $0 == "'" ? #"'\''"# : String($0) }.joined() + "'" }
}
