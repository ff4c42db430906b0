import java.util.Scanner;
import java.util.stream.IntStream;
import org.apache.spark.SparkConf;
import org.apache.spark.api.java.JavaSparkContext;

/** A Spark application. For each number on the standard input it lets the cluster count as many distinct values. */
public class SparkJobs {
    public static void main(String[] arguments) {
        try (var spark = new JavaSparkContext(new SparkConf().setAppName("counts"))) {
            for (var input = new Scanner(System.in); input.hasNextInt(); ) {
                var values = IntStream.range(0, 2 * input.nextInt()).map(n -> n / 2).boxed().toList();
                System.out.println("counted " + spark.parallelize(values, 2).distinct().count());
            }
        }
    }
}
