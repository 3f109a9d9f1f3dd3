package strongroom;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.crypto.BadPaddingException;
import javax.crypto.Cipher;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.IvParameterSpec;
import javax.crypto.spec.PBEKeySpec;
import javax.crypto.spec.SecretKeySpec;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.ASN1OctetString;
import org.bouncycastle.asn1.nist.NISTObjectIdentifiers;
import org.bouncycastle.asn1.pkcs.EncryptedPrivateKeyInfo;
import org.bouncycastle.asn1.pkcs.PBES2Parameters;
import org.bouncycastle.asn1.pkcs.PBKDF2Params;
import org.bouncycastle.asn1.pkcs.PKCSObjectIdentifiers;

/** Opens a key in PKCS #8, with its passphrase if it has one. Java 8 cannot read the parameters of PBES2 itself. */
final class KeyFile {
    private static final String PASSPHRASE_VARIABLE = "STRONGROOM_KEY_PASSPHRASE_FILE";
    private static final Pattern PKCS8 =
            Pattern.compile("-----BEGIN (ENCRYPTED )?PRIVATE KEY-----([A-Za-z0-9+/=\\s]+)-----END");

    private KeyFile() {}

    /** {@code passphrase} may be null. */
    static PrivateKey read(Path file, KeyFactory keys, String passphrase) throws IOException, GeneralSecurityException {
        Matcher pem = PKCS8.matcher(new String(Files.readAllBytes(file), UTF_8));
        if (!pem.find()) {
            throw new InvalidKeySpecException(file + " holds no key in PKCS #8");
        }
        byte[] content = Base64.getMimeDecoder().decode(pem.group(2));
        if (pem.group(1) == null) {
            return keys.generatePrivate(new PKCS8EncodedKeySpec(content));
        }
        String given = passphrase == null || passphrase.isEmpty() ? namedPassphrase() : passphrase;
        if (given.isEmpty()) {
            throw new InvalidKeySpecException(
                    file + " needs a passphrase: give it to Client, or name its file in " + PASSPHRASE_VARIABLE);
        }
        EncryptedPrivateKeyInfo locked = EncryptedPrivateKeyInfo.getInstance(content);
        Exception failure = null;
        // Earlier releases of the command line took the byte order mark of a file for a part of the passphrase.
        for (String attempt : new String[] {given, "\uFEFF" + given}) {
            Cipher cipher = cipher(locked, attempt);
            try {
                return keys.generatePrivate(new PKCS8EncodedKeySpec(cipher.doFinal(locked.getEncryptedData())));
            } catch (BadPaddingException | InvalidKeySpecException wrong) {
                failure = wrong;
            }
        }
        throw new InvalidKeySpecException("the passphrase does not open " + file, failure);
    }

    private static String namedPassphrase() throws IOException {
        String file = System.getenv(PASSPHRASE_VARIABLE);
        return file == null || file.isEmpty() ? "" : Text.read(Paths.get(file)).split("\n", 2)[0];
    }

    private static Cipher cipher(EncryptedPrivateKeyInfo locked, String passphrase) throws GeneralSecurityException {
        expect(locked.getEncryptionAlgorithm().getAlgorithm(), PKCSObjectIdentifiers.id_PBES2);
        PBES2Parameters scheme = PBES2Parameters.getInstance(locked.getEncryptionAlgorithm().getParameters());
        expect(scheme.getEncryptionScheme().getAlgorithm(), NISTObjectIdentifiers.id_aes256_CBC);
        expect(scheme.getKeyDerivationFunc().getAlgorithm(), PKCSObjectIdentifiers.id_PBKDF2);
        PBKDF2Params rounds = PBKDF2Params.getInstance(scheme.getKeyDerivationFunc().getParameters());
        expect(rounds.getPrf().getAlgorithm(), PKCSObjectIdentifiers.id_hmacWithSHA256);

        int count = rounds.getIterationCount().intValue();
        PBEKeySpec recipe = new PBEKeySpec(passphrase.toCharArray(), rounds.getSalt(), count, 256);
        byte[] key = SecretKeyFactory.getInstance("PBKDF2WithHmacSHA256").generateSecret(recipe).getEncoded();
        byte[] iv = ASN1OctetString.getInstance(scheme.getEncryptionScheme().getParameters()).getOctets();
        Cipher cipher = Cipher.getInstance("AES/CBC/PKCS5Padding");
        cipher.init(Cipher.DECRYPT_MODE, new SecretKeySpec(key, "AES"), new IvParameterSpec(iv));
        return cipher;
    }

    private static void expect(ASN1ObjectIdentifier found, ASN1ObjectIdentifier known) throws InvalidKeySpecException {
        if (!found.equals(known)) {
            throw new InvalidKeySpecException("the key is protected with the unknown method " + found
                    + ": convert it with `openssl pkcs8 -topk8 -v2 aes-256-cbc -v2prf hmacWithSHA256`");
        }
    }
}
