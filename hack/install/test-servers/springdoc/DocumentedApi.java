package example;

import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.swagger.v3.oas.annotations.enums.SecuritySchemeType;
import io.swagger.v3.oas.annotations.security.SecurityRequirement;
import io.swagger.v3.oas.annotations.security.SecurityScheme;
import jakarta.validation.Valid;
import jakarta.validation.constraints.Max;
import jakarta.validation.constraints.NotBlank;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.data.domain.Pageable;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.*;
import org.springframework.web.multipart.MultipartFile;
import org.springframework.web.server.ResponseStatusException;

/** An ordinary Spring Boot application, whose OpenAPI document springdoc generates. */
@SpringBootApplication
@SecurityScheme(name = "token", type = SecuritySchemeType.HTTP, scheme = "bearer")
public class DocumentedApi {
  public static void main(String[] args) {
    SpringApplication.run(DocumentedApi.class, args);
  }

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "type")
  @JsonSubTypes({@JsonSubTypes.Type(value = Cat.class, name = "Cat"), @JsonSubTypes.Type(value = Dog.class, name = "Dog")})
  public abstract static class Pet {
    @NotBlank public String name;
  }

  public static class Cat extends Pet {
    @Max(9) public Integer lives;
  }

  public static class Dog extends Pet {
    public Boolean barks;
  }

  public record Visit(
      @NotBlank String reason, UUID id, LocalDate day, LocalDateTime start, OffsetDateTime booked, Duration length,
      BigDecimal price, Long invoice, byte[] photo, String note) {}

  @RestController
  static class Routes {
    @PostMapping("/pets")
    Map<String, String> addPet(@Valid @RequestBody Pet pet) {
      return Map.of("class", pet.getClass().getSimpleName());
    }

    @GetMapping("/pets")
    Map<String, String> listPets(Pageable pageable) {
      return Map.of("page", pageable.toString());
    }

    @GetMapping("/visits")
    List<Long> findVisits(@RequestParam List<Long> ids, @RequestParam(required = false) LocalDateTime after) {
      return ids;
    }

    @PutMapping("/visits/{id}")
    Visit saveVisit(@PathVariable UUID id, @Valid @RequestBody Visit visit) {
      return visit;
    }

    @DeleteMapping("/visits/{id}")
    @SecurityRequirement(name = "token")
    void cancelVisit(@PathVariable UUID id, @RequestHeader HttpHeaders headers) {
      if (!"Bearer key-of-acme".equals(headers.getFirst("Authorization"))) throw new ResponseStatusException(HttpStatus.UNAUTHORIZED);
    }

    @PostMapping(value = "/photos", consumes = "multipart/form-data")
    long addPhoto(@RequestParam MultipartFile file) {
      return file.getSize();
    }

    /** Without `consumes`, springdoc describes an upload as JSON. */
    @PostMapping("/scans")
    long addScan(@RequestParam MultipartFile file) {
      return file.getSize();
    }
  }
}
