import org.apache.solr.embedded.JettyConfig;
import org.apache.solr.embedded.JettySolrRunner;

/** Solr in Jetty on loopback. Maven Central has no distribution with bin/solr. */
public class SolrNode {
  public static void main(String[] args) throws Exception {
    var config = JettyConfig.builder().setPort(Integer.parseInt(args[1])).build();
    var jetty = new JettySolrRunner(args[0], config);
    jetty.start();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> jetty.getCoreContainer().shutdown()));
    System.out.println("Solr has started");
    Thread.currentThread().join();
  }
}
