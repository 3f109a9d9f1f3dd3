package strongroom;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Arrays;
import java.util.List;
import org.bouncycastle.crypto.digests.Blake3Digest;
import org.bouncycastle.crypto.io.DigestInputStream;

/** A file that was read whole for its digest. It notices if the file changes afterwards. */
final class Source {
    final Path path;
    final long sizeBytes;
    final byte[] sha256;
    private Look look;

    Source(Path path) throws IOException {
        this.path = path;
        look = new Look(path);
        sizeBytes = Files.size(path);
        sha256 = digest(look);
    }

    /**
     * Another inode or ctime alone proves nothing, so then the bytes decide. FAT and exFAT store no inode numbers, and
     * Linux gives a file a new one whenever it has left the cache.
     */
    void checkUnchanged() throws IOException {
        if (!new Look(path).isSameAs(look)) {
            compareAgain();
        }
    }

    /** Reads the file once more. FAT and exFAT keep no ctime, so only its bytes show that nobody wrote to it. */
    void compareAgain() throws IOException {
        Look now = new Look(path);
        if (!now.sizeAndTime.equals(look.sizeAndTime) || !Arrays.equals(digest(now), sha256)) {
            throw changed();
        }
        look = now;
    }

    /** Reads the file once more, for the digest by which the cluster looks up bytes. */
    byte[] blake3() throws IOException {
        Blake3Digest hash = new Blake3Digest();
        try (InputStream file = new DigestInputStream(Files.newInputStream(path), hash)) {
            if (!Arrays.equals(Sha256.of(file), sha256)) {
                throw changed();
            }
        }
        byte[] digest = new byte[hash.getDigestSize()];
        hash.doFinal(digest, 0);
        return digest;
    }

    KeepCardException changed() {
        return new KeepCardException(path + " has changed since it was first read: dock the camera again");
    }

    private byte[] digest(Look before) throws IOException {
        try (InputStream file = Files.newInputStream(path)) {
            byte[] digest = Sha256.of(file);
            // A file keeps its number while it is open, so any difference now is a change during the reading.
            if (!new Look(path).isSameAs(before)) {
                throw changed();
            }
            return digest;
        }
    }

    private static final class Look {
        final List<Object> sizeAndTime;
        final List<Object> identity;

        Look(Path path) throws IOException {
            // A link on a card could lead to the dock's own files, such as its key.
            BasicFileAttributes file = Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
            if (!file.isRegularFile()) {
                throw new IOException(path + " is not a regular file: leave folders and links out of the recordings");
            }
            boolean isUnix = path.getFileSystem().supportedFileAttributeViews().contains("unix");
            Object changedAt = isUnix ? Files.getAttribute(path, "unix:ctime") : file.creationTime();
            sizeAndTime = Arrays.asList(file.size(), file.lastModifiedTime());
            identity = Arrays.asList(file.fileKey(), changedAt);
        }

        boolean isSameAs(Look other) {
            return sizeAndTime.equals(other.sizeAndTime) && identity.equals(other.identity);
        }
    }
}
