import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** A Flink job that prints 1, 2, 3 and so on. The place in the sequence is its state. */
public class FlinkJob {
    public static void main(String[] arguments) throws Exception {
        var flink = StreamExecutionEnvironment.getExecutionEnvironment();
        flink.fromSequence(1, 1_000_000).map(n -> {
            Thread.sleep(50);
            return "number " + n;
        }).print();
        flink.execute("numbers");
    }
}
