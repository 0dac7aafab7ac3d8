import java.util.Arrays;
import java.util.Collection;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.HdfsConfiguration;

/** Each write is a directory, which needs an active NameNode but no DataNode. */
public record HdfsStore(FileSystem files) implements Store {
  public static void main(String[] args) throws Exception {
    new HdfsStore(FileSystem.get(new HdfsConfiguration())).serve();
  }

  public void write(String name) throws Exception {
    if (!files.mkdirs(new Path("/" + name))) throw new IllegalStateException("mkdirs failed");
  }

  public Collection<String> list() throws Exception {
    return Arrays.stream(files.listStatus(new Path("/"))).map(each -> each.getPath().getName()).toList();
  }
}
