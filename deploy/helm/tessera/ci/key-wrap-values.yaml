# The cluster key is wrapped by an HSM. A volume holds the vendor's module, its libraries and its configuration.
keys:
  existingSecret: otp-keys
  wrap:
    settings:
      pkcs11_module: /opt/hsm/libsofthsm2.so
      pkcs11_token: tessera
      pkcs11_key: cluster-wrap
      pkcs11_pin_file: /run/secrets/key-wrap/pin
    existingSecret: otp-hsm
    env:
      - { name: LD_LIBRARY_PATH, value: /opt/hsm }
      - { name: SOFTHSM2_CONF, value: /opt/hsm/softhsm2.conf }
    volumes: [{ name: hsm, persistentVolumeClaim: { claimName: hsm-client } }]
    volumeMounts: [{ name: hsm, mountPath: /opt/hsm }]
