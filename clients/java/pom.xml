<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <groupId>strongroom</groupId>
  <artifactId>strongroom-client</artifactId>
  <version>0.5.0</version>
  <description>A client of Strongroom, for docks and case systems.</description>

  <properties>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <maven.compiler.source>8</maven.compiler.source>
    <maven.compiler.target>8</maven.compiler.target>
    <!-- scripts/clients.sh replaces these with the versions that Debian has. Do not name those here: with Debian's
         CBOR module, a crafted receipt can exhaust the memory (CVE-2020-28491). -->
    <bouncycastle.artifact>bcprov-jdk18on</bouncycastle.artifact>
    <bouncycastle.version>1.79</bouncycastle.version>
    <jackson.version>2.18.2</jackson.version>
    <compiler-plugin.version>3.10.1</compiler-plugin.version>
    <jar-plugin.version>3.3.0</jar-plugin.version>
    <resources-plugin.version>3.3.0</resources-plugin.version>
  </properties>

  <dependencies>
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId>
      <artifactId>jackson-databind</artifactId>
      <version>${jackson.version}</version>
    </dependency>
    <dependency>
      <groupId>com.fasterxml.jackson.dataformat</groupId>
      <artifactId>jackson-dataformat-cbor</artifactId>
      <version>${jackson.version}</version>
    </dependency>
    <!-- Java 8 has no Ed25519. -->
    <dependency>
      <groupId>org.bouncycastle</groupId>
      <artifactId>${bouncycastle.artifact}</artifactId>
      <version>${bouncycastle.version}</version>
    </dependency>
  </dependencies>

  <profiles>
    <!-- A later JDK would otherwise link methods that Java 8 lacks. -->
    <profile>
      <id>later-jdk</id>
      <activation>
        <jdk>[9,)</jdk>
      </activation>
      <properties>
        <maven.compiler.release>8</maven.compiler.release>
      </properties>
    </profile>
  </profiles>

  <build>
    <finalName>strongroom-client</finalName>
    <plugins>
      <plugin>
        <artifactId>maven-resources-plugin</artifactId>
        <version>${resources-plugin.version}</version>
      </plugin>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>${compiler-plugin.version}</version>
        <configuration>
          <showWarnings>true</showWarnings>
          <compilerArgs>
            <arg>-Xlint:all,-options,-path</arg>
            <arg>-Werror</arg>
          </compilerArgs>
        </configuration>
      </plugin>
      <!-- The tests need a cluster, so Maven does not run them. -->
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <version>2.22.2</version>
        <executions>
          <execution>
            <id>default-test</id>
            <phase>none</phase>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <version>${jar-plugin.version}</version>
      </plugin>
    </plugins>
  </build>
</project>
