import java.io.*;
import java.net.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.*;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.client.*;
import org.apache.zookeeper.data.Stat;

/**
 * The applications of an ordinary day, on the unmodified Java client and Curator. The workload
 * comes in system properties. Each line of input is a command, and is answered with a line of JSON.
 */
public class Applications {
  static final String HOSTS = System.getProperty("hosts");
  static final int TIMEOUT_MS = Integer.getInteger("sessionTimeoutMs");

  static final List<Session> sessions = new CopyOnWriteArrayList<>();
  static final Set<String> faults = ConcurrentHashMap.newKeySet();
  static final Set<Session> bystanders = ConcurrentHashMap.newKeySet();
  static final Set<Session> disconnected = ConcurrentHashMap.newKeySet();
  static final AtomicInteger expired = new AtomicInteger();
  static final AtomicInteger updates = new AtomicInteger();
  static final AtomicInteger locks = new AtomicInteger();
  static final AtomicInteger acknowledgedVersion = new AtomicInteger();
  static final AtomicLong longestWaitMs = new AtomicLong();
  static volatile int publishedVersion;
  static volatile long publishedAt;
  static Session admin;

  interface Work {
    void run() throws Exception;
  }

  public static void main(String[] args) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in));
    try {
      for (String line; (line = input.readLine()) != null; System.out.println(report())) {
        String[] words = line.split(" ");
        switch (words[0]) {
          case "start" -> start();
          case "begin" -> beginStep(words[1]);
          case "deploy" -> deploy();
          case "retire" -> retire();
          case "publish" -> retry(Applications::publish);
          case "verify" -> retry(Applications::verify);
          default -> {}
        }
      }
    } catch (Exception error) {
      error.printStackTrace();
    }
    Runtime.getRuntime().halt(0);
  }

  static void start() throws Exception {
    admin = new Session().add();
    for (String path : List.of("/settings", "/state", "/counter", "/services")) {
      retry(() -> {
        if (admin.zk.exists(path, false) != null) return;
        admin.zk.create(path, new byte[100], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
      });
    }
    for (int i = 0; i < Integer.getInteger("watchers"); i++) new StateWatcher().add();
    deploy();
    for (int i = 0; i < Integer.getInteger("contenders"); i++) {
      Session session = new Session().add();
      var version = new AtomicInteger();
      repeat(() -> contend(session.zk, version));
    }
    for (int i = 0; i < Integer.getInteger("lockers"); i++) new Locker().add();
  }

  /** The clients of the member at `stoppedHost` must move. All other clients are bystanders. */
  static void beginStep(String stoppedHost) {
    bystanders.clear();
    disconnected.clear();
    for (var counter : List.of(expired, updates, locks)) counter.set(0);
    longestWaitMs.set(0);
    for (Session session : sessions) {
      if (!session.zk.toString().contains("/" + stoppedHost + ":")) bystanders.add(session);
    }
  }

  static String report() {
    long waiting = sessions.stream().filter(session -> !session.isServed()).count();
    return String.format(
        "{\"bystanders\":%d,\"disconnected\":%d,\"expired\":%s,\"longestWaitMs\":%s,"
            + "\"waiting\":%d,\"updates\":%s,\"locks\":%s,\"faults\":%s}",
        bystanders.size(), disconnected.size(), expired, longestWaitMs, waiting, updates, locks,
        faults.stream().map(text -> '"' + text + '"').toList());
  }

  static void deploy() throws Exception {
    for (int i = 0; i < Integer.getInteger("services"); i++) new Service().add();
  }

  /** Stops the instances that the last deployment has replaced. */
  static void retire() throws Exception {
    var services = sessions.stream().filter(session -> session instanceof Service);
    var closes = new ArrayList<Callable<Boolean>>();
    for (Session old : services.limit(Integer.getInteger("services")).toList()) {
      sessions.remove(old);
      closes.add(() -> old.zk.close(TIMEOUT_MS));
    }
    var threads = Executors.newFixedThreadPool(50);
    threads.invokeAll(closes);
    threads.shutdown();
  }

  static void publish() throws Exception {
    publishedAt = now();
    byte[] state = new byte[Integer.getInteger("watchedBytes")];
    publishedVersion = admin.zk.setData("/state", state, -1).getVersion();
  }

  /** Tries the version that it has seen last, as Kafka does, and reads only after a conflict. */
  static void contend(ZooKeeper zk, AtomicInteger version) throws Exception {
    try {
      zk.multi(List.of(
          Op.setData("/settings", new byte[100], -1), Op.setData("/counter", null, version.get())));
    } catch (KeeperException.BadVersionException conflict) {
      version.set(zk.exists("/counter", false).getVersion());
      return;
    }
    acknowledgedVersion.accumulateAndGet(version.incrementAndGet(), Math::max);
    updates.incrementAndGet();
    Thread.sleep(ThreadLocalRandom.current().nextInt(2 * Integer.getInteger("updatePauseMs")));
  }

  static void verify() throws Exception {
    int acknowledged = acknowledgedVersion.get();
    if (admin.zk.setData("/counter", null, -1).getVersion() <= acknowledged) {
      faults.add("an acknowledged update is lost");
    }
    int expected = Integer.getInteger("services") * Integer.getInteger("registrationsPerService");
    if (admin.zk.exists("/services", false).getNumChildren() < expected) {
      faults.add("a registration is lost");
    }
  }

  /** Lost connections and sessions are counted by their events. Other errors are refusals. */
  static void note(Code code) {
    var expected = Set.of(Code.CONNECTIONLOSS, Code.SESSIONEXPIRED, Code.SESSIONMOVED);
    if (!expected.contains(code)) faults.add("a request is refused with " + code);
  }

  static void retry(Work work) throws Exception {
    for (; ; Thread.sleep(100)) {
      try {
        work.run();
        return;
      } catch (KeeperException error) {
        note(error.code());
      }
    }
  }

  static void repeat(Work work) {
    new Thread(() -> guarded(() -> {
      while (true) retry(work);
    })).start();
  }

  static void guarded(Work work) {
    try {
      work.run();
    } catch (Exception error) {
      error.printStackTrace();
      faults.add("an application failed with " + error.getClass().getName());
    }
  }

  static long now() {
    return System.nanoTime() / 1_000_000;
  }

  static void waitedSince(long start) {
    longestWaitMs.accumulateAndGet(now() - start, Math::max);
  }

  /** A client that opens a new session when its session has expired. */
  static class Session implements Watcher {
    volatile ZooKeeper zk;
    volatile boolean isConnected;
    long disconnectedAt = now();

    synchronized Session add() throws Exception {
      open();
      sessions.add(this);
      return this;
    }

    void open() throws Exception {
      zk = new ZooKeeper(HOSTS, TIMEOUT_MS, this);
    }

    /** Runs after each connect and each notification. */
    void refresh() {}

    boolean isServed() {
      return isConnected;
    }

    public synchronized void process(WatchedEvent event) {
      if (!sessions.contains(this)) return;
      switch (event.getState()) {
        case SyncConnected -> {
          if (!isConnected) waitedSince(disconnectedAt);
          isConnected = true;
          refresh();
        }
        case Disconnected -> lose();
        case Expired -> {
          lose();
          expired.incrementAndGet();
          guarded(this::open);
        }
        default -> {}
      }
    }

    void lose() {
      if (!isConnected) return;
      isConnected = false;
      disconnectedAt = now();
      if (bystanders.contains(this)) disconnected.add(this);
    }
  }

  /** Registers its endpoints as ephemeral znodes. */
  static class Service extends Session {
    volatile long registeredSession;

    void refresh() {
      long id = zk.getSessionId();
      if (registeredSession == id) return;
      var creates = new ArrayList<Op>();
      for (int i = 0; i < Integer.getInteger("registrationsPerService"); i++) {
        creates.add(Op.create("/services/" + id + "-" + i, new byte[200],
            ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL));
      }
      zk.multi(creates, (rc, path, context, results) -> {
        if (rc == 0 || Code.get(rc) == Code.NODEEXISTS) registeredSession = id;
        else note(Code.get(rc));
      }, null);
    }

    boolean isServed() {
      return isConnected && registeredSession == zk.getSessionId();
    }
  }

  /** Reads the large znode whenever it changes, as Solr and Helix clients do. */
  static class StateWatcher extends Session {
    volatile int version = -1;

    void open() throws Exception {
      zk = new ZooKeeper(HOSTS, TIMEOUT_MS, this, false, new InOrder());
    }

    void refresh() {
      zk.exists("/state", true, (rc, path, context, stat) -> {
        if (rc != 0) note(Code.get(rc));
        else if (stat.getVersion() != version) zk.getData(path, false, this::read, null);
      }, null);
    }

    void read(int rc, String path, Object context, byte[] data, Stat stat) {
      if (rc != 0) {
        note(Code.get(rc));
        return;
      }
      if (stat.getVersion() > 0) waitedSince(publishedAt);
      version = stat.getVersion();
    }

    boolean isServed() {
      return isConnected && version >= publishedVersion;
    }
  }

  /** Prefers the first member that serves, so that all watchers load the same member. */
  static class InOrder implements HostProvider {
    final List<InetSocketAddress> members = new ConnectStringParser(HOSTS).getServerAddresses();
    int attempts;

    public int size() {
      return members.size();
    }

    public InetSocketAddress next(long spinDelay) {
      var member = members.get(attempts++ % size());
      return new InetSocketAddress(member.getHostString(), member.getPort());
    }

    public void onConnected() {
      attempts = 0;
    }

    public boolean updateServerList(Collection<InetSocketAddress> all, InetSocketAddress current) {
      return false;
    }
  }

  /** Takes turns with the other lockers. Curator replaces an expired session by itself. */
  static class Locker extends Session {
    CuratorFramework curator;

    void open() {
      if (curator != null) return;
      curator = CuratorFrameworkFactory.builder()
          .connectString(HOSTS)
          .sessionTimeoutMs(TIMEOUT_MS)
          .ensembleTracker(false)
          .retryPolicy(new RetryForever(200))
          .zookeeperFactory((hosts, timeoutMs, watcher, readOnly) ->
              zk = new ZooKeeper(hosts, timeoutMs, event -> {
                process(event);
                watcher.process(event);
              }))
          .build();
      curator.start();
      var lock = new InterProcessMutex(curator, "/lock");
      repeat(() -> {
        lock.acquire();
        locks.incrementAndGet();
        Thread.sleep(300);
        lock.release();
      });
    }
  }
}
