import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.log4j.Level;
import org.apache.log4j.LogManager;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;

/**
 * Arguments: a connect string and a number of Apache's clients. Each sends one request a second
 * while it is connected, and every fifth is a write. A line of input prints the counts. All but
 * those of expired sessions and lost replies then start again.
 */
public class ManyClients implements Watcher {
  static final Set<ManyClients> moved = ConcurrentHashMap.newKeySet();
  static final AtomicInteger disconnects = new AtomicInteger();
  static final AtomicInteger expired = new AtomicInteger();
  static final AtomicInteger answered = new AtomicInteger();
  static final AtomicInteger unanswered = new AtomicInteger();
  /** Writes that took effect without an answer. */
  static final AtomicInteger lostReplies = new AtomicInteger();

  final CountDownLatch started = new CountDownLatch(1);
  final ZooKeeper zk;
  final String path;
  volatile boolean isConnected;
  int requests;
  int version;

  ManyClients(String servers, int index) throws Exception {
    requests = index;
    path = "/client-" + index;
    zk = new ZooKeeper(servers, 30_000, this);
  }

  @Override
  public void process(WatchedEvent event) {
    if (event.getState() == Event.KeeperState.Expired) expired.incrementAndGet();
    if (event.getState() == Event.KeeperState.Disconnected && isConnected) {
      moved.add(this);
      disconnects.incrementAndGet();
    }
    isConnected = event.getState() == Event.KeeperState.SyncConnected;
    if (isConnected) started.countDown();
  }

  void request() {
    if (!isConnected) return;
    if (requests++ % 5 == 0) zk.setData(path, new byte[16], -1, this::onWritten, null);
    else zk.exists(path, false, (rc, p, c, s) -> count(rc), null);
  }

  void onWritten(int resultCode, String path, Object context, Stat stat) {
    count(resultCode);
    if (resultCode != 0) return;
    lostReplies.addAndGet(stat.getVersion() - version - 1);
    version = stat.getVersion();
  }

  static void count(int resultCode) {
    (resultCode == 0 ? answered : unanswered).incrementAndGet();
  }

  public static void main(String[] args) throws Exception {
    // All clients would wait for one log, and notice a close late.
    LogManager.getRootLogger().setLevel(Level.OFF);
    ManyClients[] clients = new ManyClients[Integer.parseInt(args[1])];
    ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    for (int i = 0; i < clients.length; i++) clients[i] = new ManyClients(args[0], i);
    for (ManyClients client : clients) {
      client.started.await();
      client.zk.create(client.path, null, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL,
          (rc, p, c, name) -> count(rc), null);
    }
    for (int i = 0; i < clients.length; i++) {
      long offsetMs = 1000L * i / clients.length;
      timer.scheduleAtFixedRate(clients[i]::request, offsetMs, 1000, TimeUnit.MILLISECONDS);
    }
    System.out.println("ready");
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    while (input.readLine() != null) {
      System.out.println(String.format(
          "{\"moved\":%d,\"disconnects\":%d,\"expired\":%d,\"answered\":%d,\"unanswered\":%d,"
              + "\"lostReplies\":%d}",
          moved.size(), disconnects.getAndSet(0), expired.get(), answered.getAndSet(0),
          unanswered.getAndSet(0), lostReplies.get()));
      moved.clear();
    }
    System.exit(0);
  }
}
