package io.github.redfence;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks that the public types, supertypes and signatures of the previous release remain. To record a release, run make lint-clients
 * on its commit, and then in client/java:
 *
 * <pre>java -cp '../../tmp/drivers/jars/*' io.github.redfence.ApiTest > src/test/api/released.txt</pre>
 */
class ApiTest {
    private static final String PACKAGE = "io.github.redfence.";

    @Test
    void releasedNamesRemain() throws IOException, ClassNotFoundException {
        List<String> released = Files.readAllLines(Path.of("src/test/api/released.txt"));
        assertFalse(released.isEmpty());
        Set<String> current = describe();
        assertEquals(List.of(), released.stream().filter(line -> !current.contains(line)).toList(), "removed or changed");
    }

    public static void main(String[] args) throws IOException, ClassNotFoundException {
        describe().forEach(System.out::println);
    }

    private static Set<String> describe() throws IOException, ClassNotFoundException {
        Set<String> api = new TreeSet<>();
        try (Stream<Path> files = Files.list(Path.of("src/main/java/io/github/redfence"))) {
            for (Path file : files.toList()) {
                declarations(Class.forName(PACKAGE + file.getFileName().toString().replace(".java", "")))
                    .forEach(line -> api.add(line.replace(PACKAGE, "").replace("java.lang.", "").replace("synchronized ", "")));
            }
        }
        return api;
    }

    private static Stream<String> declarations(Class<?> type) {
        String head = type.toGenericString();
        if (!visible(head)) {
            return Stream.empty();
        }
        return Stream.of(
            Stream.of(head),
            Stream.concat(Stream.ofNullable(type.getGenericSuperclass()), Stream.of(type.getGenericInterfaces()))
                .filter(base -> base != Object.class).map(base -> head + " is " + base.getTypeName()),
            Stream.of(type.getDeclaredConstructors()).map(Constructor::toGenericString),
            Stream.of(type.getDeclaredMethods()).map(Method::toGenericString),
            Stream.of(type.getDeclaredFields()).map(Field::toGenericString),
            Stream.of(type.getDeclaredClasses()).flatMap(ApiTest::declarations)
        ).flatMap(lines -> lines).filter(ApiTest::visible);
    }

    private static boolean visible(String declaration) {
        return declaration.startsWith("public ") || declaration.startsWith("protected ");
    }
}
