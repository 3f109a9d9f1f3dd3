package strongroom;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.interfaces.ECKey;
import java.security.spec.InvalidKeySpecException;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** A certificate and its key. The one key opens connections and signs decisions. */
final class Identity {
    private final List<Certificate> chain;
    private final PrivateKey key;

    private Identity(List<Certificate> chain, PrivateKey key) {
        this.chain = chain;
        this.key = key;
    }

    static Identity read(Path certificateFile, Path keyFile, String passphrase)
            throws IOException, GeneralSecurityException {
        List<Certificate> chain = certificates(certificateFile);
        KeyFactory keys = KeyFactory.getInstance(chain.get(0).getPublicKey().getAlgorithm());
        Identity identity = new Identity(chain, KeyFile.read(keyFile, keys, passphrase));
        // TLS would report this mistake as a node that does not answer.
        Signature probe = identity.signature();
        probe.initVerify(chain.get(0).getPublicKey());
        if (!probe.verify(identity.sign(new byte[0]))) {
            throw new InvalidKeySpecException("the key does not belong to the certificate");
        }
        return identity;
    }

    /** Mutual TLS that trusts the cluster's client authority and no other. */
    SSLContext tls(Path authorityFile) throws IOException, GeneralSecurityException {
        char[] noPassword = {};
        KeyStore own = emptyStore();
        own.setKeyEntry("own", key, noPassword, chain.toArray(new Certificate[0]));
        KeyManagerFactory keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keys.init(own, noPassword);

        KeyStore authorities = emptyStore();
        for (Certificate authority : certificates(authorityFile)) {
            authorities.setCertificateEntry("authority-" + authorities.size(), authority);
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(authorities);

        SSLContext context = SSLContext.getInstance("TLSv1.3");
        context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
        return context;
    }

    /** ECDSA in DER (P-256 with SHA-256, P-384 with SHA-384), or Ed25519. */
    byte[] sign(byte[] text) throws GeneralSecurityException {
        Signature signature = signature();
        signature.initSign(key);
        signature.update(text);
        return signature.sign();
    }

    private Signature signature() throws GeneralSecurityException {
        if (key instanceof ECKey) {
            return Signature.getInstance("SHA" + ((ECKey) key).getParams().getOrder().bitLength() + "withECDSA");
        }
        return Signature.getInstance("Ed25519");
    }

    private static List<Certificate> certificates(Path file) throws IOException, CertificateException {
        try (InputStream pem = Files.newInputStream(file)) {
            List<Certificate> all = new ArrayList<>(CertificateFactory.getInstance("X.509").generateCertificates(pem));
            if (all.isEmpty()) {
                throw new CertificateException(file + " holds no certificate");
            }
            return all;
        }
    }

    private static KeyStore emptyStore() throws IOException, GeneralSecurityException {
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        return store;
    }
}
