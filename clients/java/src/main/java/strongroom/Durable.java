package strongroom;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.UUID;

/** Files that are whole or absent after a power cut. */
final class Durable {
    private Durable() {}

    static void put(Path file, byte[] bytes) throws IOException {
        Path draft = file.resolveSibling(UUID.randomUUID() + ".new");
        try {
            rename(Files.write(draft, bytes), file);
        } finally {
            Files.deleteIfExists(draft);
        }
    }

    static void rename(Path draft, Path file) throws IOException {
        sync(draft, StandardOpenOption.WRITE);
        Files.move(draft, file, StandardCopyOption.ATOMIC_MOVE);
        syncFolder(file.toAbsolutePath().getParent());
    }

    static void createFolder(Path folder) throws IOException {
        if (!Files.isDirectory(folder)) {
            Path parent = folder.toAbsolutePath().getParent();
            createFolder(parent);
            Files.createDirectories(folder);
            syncFolder(parent);
        }
    }

    static void syncFolder(Path folder) throws IOException {
        // Java cannot open a folder on Windows.
        if (!System.getProperty("os.name").startsWith("Windows")) {
            sync(folder, StandardOpenOption.READ);
        }
    }

    private static void sync(Path path, StandardOpenOption mode) throws IOException {
        try (FileChannel channel = FileChannel.open(path, mode)) {
            channel.force(true);
        }
    }
}
