<?xml version="1.0" encoding="UTF-8"?>
<!-- Kafka's plug-in that uses a folder as remote storage. Fetched by tests/tools kafka-tiered-storage. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>raudal.tests</groupId>
  <artifactId>kafka-tiered-storage</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <properties>
    <version.kafka>4.4.0</version.kafka>
  </properties>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka-storage</artifactId>
      <version>${version.kafka}</version>
      <classifier>test-fixtures</classifier>
      <exclusions>
        <exclusion>
          <groupId>*</groupId>
          <artifactId>*</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
  </dependencies>
</project>
