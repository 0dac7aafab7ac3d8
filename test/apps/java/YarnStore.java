import java.util.Collection;
import org.apache.hadoop.yarn.api.records.ApplicationReport;
import org.apache.hadoop.yarn.api.records.ContainerLaunchContext;
import org.apache.hadoop.yarn.client.api.YarnClient;
import org.apache.hadoop.yarn.conf.YarnConfiguration;
import org.apache.hadoop.yarn.util.Records;

/** Each write is an unmanaged application, which needs no NodeManager. YARN stores it in a znode. */
public record YarnStore(YarnClient yarn) implements Store {
  public static void main(String[] args) throws Exception {
    var yarn = YarnClient.createYarnClient();
    yarn.init(new YarnConfiguration());
    yarn.start();
    new YarnStore(yarn).serve();
  }

  public void write(String name) throws Exception {
    var application = yarn.createApplication().getApplicationSubmissionContext();
    application.setApplicationName(name);
    application.setUnmanagedAM(true);
    application.setAMContainerSpec(Records.newRecord(ContainerLaunchContext.class));
    yarn.submitApplication(application);
  }

  public Collection<String> list() throws Exception {
    return yarn.getApplications().stream().map(ApplicationReport::getName).toList();
  }
}
