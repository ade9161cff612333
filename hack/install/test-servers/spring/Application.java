package example;

import java.util.List;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.context.annotation.Bean;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;

/** An ordinary Spring Cloud application. It knows nothing of the mesh; the class path decides on its registry client. */
@SpringBootApplication
public class Application {
  public static void main(String[] args) {
    SpringApplication.run(Application.class, args);
  }

  @Bean
  @LoadBalanced
  RestClient.Builder restClient() {
    return RestClient.builder();
  }

  @RestController
  static class Routes {
    @Autowired RestClient.Builder rest;
    @Autowired DiscoveryClient discovery;
    @Value("${spring.application.name}") String name;

    @GetMapping("/name")
    String name() {
      return name;
    }

    @GetMapping("/call/{service}")
    String call(@PathVariable("service") String service) {
      return name + " called " + rest.build().get().uri("http://" + service + "/name").retrieve().body(String.class);
    }

    @GetMapping("/services")
    List<String> services() {
      return discovery.getServices().stream().sorted().toList();
    }
  }
}
