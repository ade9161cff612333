// Uses the real client of Nacos: registers one instance of `orders`, and prints all its instances after each change.

import com.alibaba.nacos.api.naming.NamingFactory;
import com.alibaba.nacos.api.naming.listener.NamingEvent;
import com.alibaba.nacos.api.naming.pojo.Instance;

public class NacosClient {
  public static void main(String[] args) throws Exception {
    var naming = NamingFactory.createNamingService(args[0]);
    var instance = new Instance();
    instance.setIp("192.0.2.1");
    instance.setPort(8080);
    instance.setWeight(2.5);
    instance.addMetadata("version", "v1");
    naming.registerInstance("orders", instance);
    naming.subscribe("orders", event -> {
      var places = ((NamingEvent) event).getInstances().stream().map(Instance::toInetAddr).sorted().toList();
      System.out.println("instances " + places);
    });
    System.in.read();
    System.exit(0);
  }
}
