// Runs Nacos 3 without its console. The launcher of its distribution is not on Maven Central.

import com.alibaba.nacos.NacosServerBasicApplication;
import com.alibaba.nacos.NacosServerWebApplication;
import com.alibaba.nacos.core.listener.startup.NacosStartUpManager;
import com.alibaba.nacos.sys.env.DeploymentType;
import com.alibaba.nacos.sys.env.EnvUtil;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.WebApplicationType;
import org.springframework.context.ConfigurableApplicationContext;

public class NacosServer {
  public static void main(String[] args) {
    EnvUtil.setDeploymentType(DeploymentType.SERVER);
    ConfigurableApplicationContext core = phase("core", NacosServerBasicApplication.class, WebApplicationType.NONE, null);
    phase("web", NacosServerWebApplication.class, WebApplicationType.SERVLET, core);
  }

  static ConfigurableApplicationContext phase(
      String name, Class<?> source, WebApplicationType type, ConfigurableApplicationContext parent) {
    NacosStartUpManager.start(name);
    var application = new SpringApplication(source);
    application.setWebApplicationType(type);
    application.addInitializers(context -> context.setParent(parent));
    return application.run();
  }
}
