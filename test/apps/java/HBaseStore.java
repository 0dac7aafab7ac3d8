import java.util.ArrayList;
import java.util.Collection;
import java.util.UUID;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.*;
import org.apache.hadoop.hbase.replication.BaseReplicationEndpoint;
import org.apache.hadoop.hbase.replication.ReplicationPeerConfig;
import org.apache.hadoop.hbase.util.Bytes;

/**
 * A put doesn't touch ZooKeeper. So each write also opens a new connection, and changes the
 * settings of a replication peer, which HBase keeps in a znode.
 */
public class HBaseStore implements Store {
  static final TableName TABLE = TableName.valueOf("writes");
  static final byte[] FAMILY = Bytes.toBytes("f");
  static final String PEER = "nowhere";

  public static void main(String[] args) throws Exception {
    try (var connection = ConnectionFactory.createConnection(); var admin = connection.getAdmin()) {
      var family = ColumnFamilyDescriptorBuilder.of(FAMILY);
      admin.createTable(TableDescriptorBuilder.newBuilder(TABLE).setColumnFamily(family).build());
      var peer = ReplicationPeerConfig.newBuilder().setReplicationEndpointImpl(Nowhere.class.getName());
      admin.addReplicationPeer(PEER, peer.build());
    }
    new HBaseStore().serve();
  }

  public void write(String name) throws Exception {
    try (var connection = ConnectionFactory.createConnection();
        var table = connection.getTable(TABLE);
        var admin = connection.getAdmin()) {
      table.put(new Put(Bytes.toBytes(name)).addColumn(FAMILY, FAMILY, FAMILY));
      var peer = ReplicationPeerConfig.newBuilder(admin.getReplicationPeerConfig(PEER));
      admin.updateReplicationPeerConfig(PEER, peer.putConfiguration(name, "written").build());
    }
  }

  public Collection<String> list() throws Exception {
    try (var connection = ConnectionFactory.createConnection();
        var table = connection.getTable(TABLE);
        var admin = connection.getAdmin()) {
      var names = new ArrayList<String>();
      for (var row : table.getScanner(FAMILY)) names.add(Bytes.toString(row.getRow()));
      names.retainAll(admin.getReplicationPeerConfig(PEER).getConfiguration().keySet());
      return names;
    }
  }

  /** A replication target that discards everything. */
  public static class Nowhere extends BaseReplicationEndpoint {
    public UUID getPeerUUID() { return new UUID(1, 1); }
    public boolean replicate(ReplicateContext context) { return true; }
    public void start() { startAsync(); }
    public void stop() { stopAsync(); }
    protected void doStart() { notifyStarted(); }
    protected void doStop() { notifyStopped(); }
  }
}
